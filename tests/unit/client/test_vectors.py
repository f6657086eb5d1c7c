"""New and used clients in both languages give the results of tests/golden/client-vectors.json."""

import json

import pytest

from support.client import vectors
from support.client.run_vectors import run_in_javascript, run_in_python

FILE = json.loads(vectors.PATH.read_text())


def test_file_is_up_to_date():
    assert vectors.make_file() == FILE


@pytest.mark.slow
async def test_clients_agree_with_the_vectors_and_each_other(tmp_path):
    runs = [*await run_in_python(FILE), *run_in_javascript(FILE, tmp_path)]
    names = ("new Python", "used Python", "new JavaScript", "used JavaScript")
    wrong = [
        f"{vector['name']}: {name}: {result}"
        for name, results in zip(names, runs, strict=True)
        for vector, result, first in zip(FILE["vectors"], results, runs[0], strict=True)
        if (result["latest"], result.get("stream"), result.get("value"))
        != (vector["latest"], vector.get("stream"), first.get("value"))
        or result.get("band") != vector.get("band")
    ]
    assert not wrong, "\n".join(wrong)
