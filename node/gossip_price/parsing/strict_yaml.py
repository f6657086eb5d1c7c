"""Load one mapping from a YAML file, enforcing size limits and rejecting ambiguous values.

Limits are checked on the parser's events, before anything is built. Only the selected document is
checked for duplicate keys and ambiguous values; other resources in the file are ignored.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import islice
from typing import Any, Final

import yaml
from yaml import MappingNode, Node, ScalarNode, SequenceNode

from gossip_price.parsing.problems import Problem, ProblemsError, show
from gossip_price.parsing.yaml_scalars import ITEM, KEY, correct_type, find_ambiguity

#: These three limits apply to the whole file, with its aliases and merge keys expanded.
VALUES_MAX: Final = 100_000
CHARACTERS_MAX: Final = 8_000_000
DEPTH_MAX: Final = 64
#: YAML 1.1 reads `1:1:1` as a base-60 number, and PyYAML takes quadratic time for a long one.
COLONS_MAX: Final = 1_000

_LISTED_MAX: Final = 20
_LOADER: Final = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_SURROGATE_PAIR: Final = re.compile(r"\\\\|(\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2})", re.I)
#: Causes of syntax errors that the parser does not name.
_HINTS: Final = {
    r"^ *\t": "is indented with a tab: use spaces",
    r"\xa0": "has a non-breaking space: use an ordinary one",
    r"^```": "is a Markdown fence: remove it",
}


class LimitError(ProblemsError):
    """The file exceeds a limit."""


def load_mapping(text: str) -> dict[str, Any]:
    """Decode a file with one document that is a mapping. Raises ProblemsError with the line."""
    with _reporting(text):
        first, *others = _compose(text)
        if others:
            raise _make_error(
                "expected a single document; remove the `---` above this line",
                _locate(others[0]),
            )
        return _construct(first)


def load_resource(text: str, kind: str) -> dict[str, Any]:
    """Decode the one resource of this kind among a file's documents and `List` items.

    A file's only document is returned whatever its kind, for validation to name what is wrong.
    Raises ProblemsError.
    """
    with _reporting(text):
        documents = _compose(text)
        resources = [found for one in documents for found in _list_resources(one)]
        matches = [node for node, its_kind in resources if its_kind == kind]
        if len(matches) > 1:
            names = ", ".join(
                f"{show(_get_text(_get(node, 'metadata'), 'name'))} ({_locate(node)})"
                for node in matches[:_LISTED_MAX]
            )
            raise _make_error(
                f"found {len(matches)} {kind} resources: {names}; move the one to use to a"
                " separate file"
            )
        if matches:
            return _construct(matches[0])
        if len(documents) == 1 and [node for node, _ in resources] == documents:
            return _construct(documents[0])
        kinds = sorted({show(its_kind) for _, its_kind in resources if its_kind})[:_LISTED_MAX]
        only = f", only {', '.join(kinds)}" if kinds else ""
        raise _make_error(f"found no {kind}{only}; use a file with a resource of `kind: {kind}`")


def list_flagged(text: str, path: Sequence[str], flag: str) -> set[str]:
    """Return the names of the entries with `flag: true` in the list at `path`.

    Unlike loading, this ignores repeated keys and ambiguous values. Raises ProblemsError.
    """
    with _reporting(text):
        nodes = [node for one in _compose(text) for node, _ in _list_resources(one)]
    for key in path:
        nodes = [value for node in nodes for value in _get_all(node, key)]
    entries = [entry for node in nodes if isinstance(node, SequenceNode) for entry in node.value]
    names = set()
    for entry in entries:
        values = (node.value for node in _get_all(entry, flag) if isinstance(node, ScalarNode))
        if any(value.lower() in ("true", "yes", "on") for value in values):
            names.add(_get_text(entry, "name"))
    return names - {""}


def _get_all(node: Node, name: str) -> list[Node]:
    entries = node.value if isinstance(node, MappingNode) else []
    return [value for key, value in entries if key.value == name]


def _compose(text: str) -> list[Node]:
    """Return the non-empty documents. Raises ProblemsError if there are none."""
    if text.lstrip().startswith(("{", "[")):
        # JSON escapes an emoji as a surrogate pair, which libyaml rejects.
        text = _SURROGATE_PAIR.sub(lambda m: json.loads(f'"{m[1]}"') if m[1] else m[0], text)
    check_limits(text)
    documents = [one for one in yaml.compose_all(text, _LOADER) if not one.tag.endswith(":null")]
    if not documents:
        raise _make_error("the file is empty; expected `name: value` lines")
    return documents


def check_limits(text: str) -> None:
    """Raise LimitError if loading this YAML would take too much memory, stack or time.

    Raises ProblemsError for an alias without an anchor, and YAMLError for other invalid syntax.
    """
    values = characters = 0
    # The values, characters and levels that each anchor expands to; None while it is still open.
    anchors: dict[str | None, tuple[int, int, int] | None] = {}
    # For each open collection: its anchor and the totals at its start, and its deepest level.
    starts: list[tuple[str | None, int, int]] = []
    deepest = [0]
    for event in _parse(text):
        if isinstance(event, yaml.ScalarEvent):
            values = values + 1
            characters = characters + len(event.value)
            anchors[event.anchor] = (1, len(event.value), 0)
            if (event.tag or not event.style) and event.value.count(":") > COLONS_MAX:
                raise _exceed(f"{COLONS_MAX:,} colons in an unquoted value", event)
        elif isinstance(event, yaml.CollectionStartEvent):
            starts.append((event.anchor, values, characters))
            deepest.append(len(starts))
            anchors[event.anchor] = None
            values += 1
        elif isinstance(event, yaml.CollectionEndEvent):
            anchor, values_then, characters_then = starts.pop()
            level = deepest.pop()
            levels = level - len(starts)
            anchors[anchor] = (values - values_then, characters - characters_then, levels)
            deepest[-1] = max(deepest[-1], level)
        elif isinstance(event, yaml.AliasEvent):
            if (size := anchors.get(event.anchor)) is None:
                raise _make_error(
                    "an alias must follow the end of its anchor; put text that starts with * in"
                    " quotes",
                    _locate(event),
                )
            values = values + size[0]
            characters = characters + size[1]
            deepest[-1] = max(deepest[-1], len(starts) + size[2])
        if values > VALUES_MAX:
            raise _exceed(f"{VALUES_MAX:,} keys and values", event)
        if characters > CHARACTERS_MAX:
            raise _exceed(f"{CHARACTERS_MAX:,} characters", event)
        if deepest[-1] > DEPTH_MAX:
            raise _exceed(f"{DEPTH_MAX} levels of nesting", event)


def _parse(text: str) -> Iterator[yaml.Event]:
    try:
        yield from yaml.parse(text, _LOADER)
    except yaml.MarkedYAMLError as error:
        # libyaml 0.2.6 reads ahead, and can reach its own, higher limit before it emits an event.
        if error.problem == "exceeded maximum nesting depth" and error.problem_mark:
            event = yaml.Event(error.problem_mark)
            raise _exceed(f"{DEPTH_MAX} levels of nesting", event) from None
        raise


def _exceed(limit: str, event: yaml.Event) -> LimitError:
    message = (
        f"exceeds the limit of {limit}, counted with aliases expanded; remove what gossip-price"
        " does not need from the file"
    )
    return LimitError([Problem(_locate(event), None, message, is_sentence=True)])


def _list_resources(node: Node) -> Iterator[tuple[Node, str]]:
    """Yield the resources of a document with their kinds. A bare list is what `jq .items` gives."""
    kind = _get_text(node, "kind")
    items = _get(node, "items") if kind.endswith("List") else node
    if isinstance(items, SequenceNode) and (kind or any(_get(one, "kind") for one in items.value)):
        for item in items.value:
            yield from _list_resources(item)
    else:
        yield node, kind


def _get(node: Node | None, name: str) -> Node | None:
    """Return the value of a key in a mapping or in the mappings merged into it."""
    merged: list[Node] = []
    entries: list[tuple[Node, Node]] = node.value if isinstance(node, MappingNode) else []
    for key, value in entries:
        if key.value == name:
            return value
        if key.value == "<<":
            merged += value.value if isinstance(value, SequenceNode) else [value]
    return next(filter(None, (_get(one, name) for one in merged)), None)


def _get_text(node: Node | None, name: str) -> str:
    found = _get(node, name)
    return str(found.value) if isinstance(found, ScalarNode) else ""


def _construct(node: Node) -> dict[str, Any]:
    if not isinstance(node, MappingNode) or node.tag.endswith(":set"):
        kind = "a single value" if isinstance(node, ScalarNode) else "a list"
        raise _make_error(f"the file contains {kind}; expected `name: value` lines")
    try:
        if not (problems := list(islice(_check_values(node, ()), _LISTED_MAX))):
            constructor: Any = yaml.constructor.SafeConstructor()
            return dict(constructor.construct_document(node))
    except (ValueError, LookupError):
        raise _make_error(
            "a value does not fit its YAML type; quote it and remove any !!tag"
        ) from None
    raise ProblemsError(problems)


def _check_values(node: Node, path: tuple[str, ...]) -> Iterator[Problem]:
    """Correct the types of scalars, and yield duplicate keys and ambiguous values."""
    if isinstance(node, ScalarNode):
        correct_type(node, path)
        is_unused = path[0] == "status" or (path[0] == "metadata" and len(path) > 2)
        if not is_unused and (ambiguity := find_ambiguity(node, path)):
            field = ".".join(step for step in path if step != KEY).replace(f".{ITEM}", ITEM)
            yield Problem(field, None, ambiguity, is_sentence=True).within(_locate(node))
    elif isinstance(node, SequenceNode):
        for item in node.value:
            yield from _check_values(item, (*path, ITEM))
    else:
        seen: set[str] = set()
        for key, value in node.value:
            name = show(key.value).strip("'") if isinstance(key, ScalarNode) else KEY
            if name not in ("<<", KEY):
                if key.value in seen:  # PyYAML would silently keep the last
                    message = f"invalid YAML: duplicate key {name}; remove one of them"
                    yield Problem(_locate(key), None, message, is_sentence=True)
                seen.add(key.value)
            yield from _check_values(key, (*path, KEY))
            is_merge = name == "<<" and isinstance(value, MappingNode)
            yield from _check_values(value, path if is_merge else (*path, name))


@contextmanager
def _reporting(text: str) -> Iterator[None]:
    try:
        yield
    except yaml.MarkedYAMLError as error:
        # Not str(error): it quotes the line, and the line may hold a secret.
        number = min(error.problem_mark.line if error.problem_mark else 0, text.count("\n"))
        fix = _find_hint(text, number)
        raise _make_error(f"invalid YAML: {error.problem}{fix}", f"line {number + 1}") from None
    except (yaml.YAMLError, UnicodeError):
        found = yaml.reader.Reader.NON_PRINTABLE.search(text)
        number = text.count("\n", 0, found.start() if found else 0)
        raise _make_error(
            "invalid YAML: remove the control character", f"line {number + 1}"
        ) from None


def _find_hint(text: str, index: int) -> str:
    """Return a hint for the error's line or the previous one, as the parser often fails late."""
    lines = text.split("\n", index + 1)
    for at in (index, max(index - 1, 0)):
        for pattern, hint in _HINTS.items():
            if re.search(pattern, lines[at]):
                return f"; line {at + 1} {hint}"
    return ""


def _locate(item: Node | yaml.Event) -> str:
    return f"line {item.start_mark.line + 1}" if item.start_mark else ""


def _make_error(message: str, place: str = "") -> ProblemsError:
    return ProblemsError([Problem(place, None, message, is_sentence=True)])
