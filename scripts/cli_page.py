"""Generate docs/cli.md from the argument parsers: `python scripts/cli_page.py docs/cli.md`."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from gossip_price.cli import load_command, make_parser
from gossip_price.cli.parsers import TIME_HELP, Parser, walk_parsers

_INTRODUCTION: Final = f"""\
# Command line

`make docs` generates this page from the commands' `--help`, which also has examples. Most commands
need an [extra](installation.md#with-pip). Invalid arguments exit with code 2, and SIGTERM during
start-up with 143. An option that can discard data or skip a check cannot be abbreviated. Where two
long names are listed, prefer the first. An option without a stated default is unset.

TIME is {TIME_HELP}.
Where `GP_DATABASEURL` is the default, `GP_DATABASEURL_FILE` may name a file with the URL instead.
To reach `--url` in a [company network](networking.md#company-networks), set `SSL_CERT_FILE` for a
private CA and `GP_NODE_PROXY` for a proxy.
"""
#: Parts of help texts that the introduction or the command's description already states.
_STATED: Final = (
    f": {TIME_HELP}",
    ", or the contents of the file in GP_DATABASEURL_FILE",
    " (default: none)",
    "; default: none",
    " (default: see below)",
)


def render_page() -> str:
    """Return the Markdown page, with one section for each command and subcommand."""
    parser, commands = make_parser()
    for name, command in commands.items():
        load_command(name, command)
    described: dict[str, Parser] = {}
    sections = (line for one in walk_parsers(parser) for line in _render_command(one, described))
    return "\n".join([_INTRODUCTION, *sections])


def _render_command(parser: Parser, described: dict[str, Parser]) -> Iterator[str]:
    """Yield a command's section. `described` maps each row so far to the command that has it."""
    # format_help() is not used because its layout depends on the Python version.
    rows = []
    shared: dict[Parser, list[str]] = {}
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            return
        if action.dest == "help" or action.help == argparse.SUPPRESS:
            continue
        effect = (action.help or "") % vars(action)
        for part in _STATED:
            effect = effect.replace(part, "")
        row = f"| `{_escape(_format_argument(action))}` | {_escape(effect)} |"
        first = described.setdefault(row, parser)
        if first is parser or not action.option_strings:
            rows.append(row)
        else:
            name = next(one for one in action.option_strings if one.startswith("--"))
            shared.setdefault(first, []).append(f"`{name}`")
    yield f"## {parser.prog}\n"
    for paragraph in filter(None, (parser.description, parser.epilog)):
        yield " ".join(paragraph.split()) + "\n"
    if rows:
        yield "\n".join(["| Argument | Effect |", "|---|---|", *rows, ""])
    for first, names in shared.items():
        yield f"As in [`{first.command}`](#{first.prog.replace(' ', '-')}): {', '.join(names)}.\n"


def _format_argument(action: argparse.Action) -> str:
    value = str(action.metavar or "|".join(map(str, action.choices or ())) or action.dest.upper())
    if not action.option_strings:
        return value
    return ", ".join(action.option_strings) + ("" if action.nargs == 0 else f" {value}")


def _escape(cell: str) -> str:
    return cell.replace("|", "\\|")


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(render_page(), encoding="utf-8")
