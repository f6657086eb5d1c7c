"""docs/development/audit.md lists the code that each part loads."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.localnet.live_network import ROOT, make_environment
from support.manual import DOCS, read_block

PACKAGE = ROOT / "node" / "gossip_price"
PAGE = "development/audit.md"
PARTS = re.findall(r"^\| \[(.+?)\].* [\d,]+ \|$", (DOCS / PAGE).read_text(), re.M)
#: Each part's entry points, and the files of other parts that they load.
IMPORTS = {
    "Verifier": ("verifier client", "markets/price_policy.py evm/calldata.py"),
    "Pricing": ("adapters.sources", "core/events.py core/key_list.py"),
    "State machine": ("engine adapters.journal.store", "markets/price_policy.py"),
    "Pusher": (
        "cli.push pusher.metrics",
        "verifier.py markets/price_policy.py core/events.py core/key_list.py",
    ),
}


def list_files(part):
    files = set()
    for path in read_block(PAGE, part, language="text").split():
        pattern = path.lstrip("/") + ("**/*.py" if path.endswith("/") else "")
        found = set((ROOT if path.startswith("/") else PACKAGE).glob(pattern))
        assert found, f"{path} does not exist"
        files |= found
    return files


def test_the_listed_files_exist_and_each_belongs_to_one_part():
    files = [file for part in PARTS for file in list_files(part)]
    assert IMPORTS.keys() <= set(PARTS)
    assert len(files) == len(set(files))


@pytest.mark.slow
@pytest.mark.parametrize("part", IMPORTS)
def test_a_part_loads_only_its_own_and_the_shared_code(part):
    modules, borrowed = (names.split() for names in IMPORTS[part])
    program = (
        f"import sys, {', '.join(f'gossip_price.{name}' for name in modules)}\n"
        "for name, module in list(sys.modules.items()):\n"
        "    if name.startswith('gossip_price.'): print(module.__file__)"
    )
    output = subprocess.check_output([sys.executable, "-c", program], env=make_environment())
    loaded = {Path(line) for line in output.decode().splitlines() if "__init__" not in line}
    others = loaded - list_files(part) - list_files("Shared code")
    assert {str(file.relative_to(PACKAGE)) for file in others} == set(borrowed)
