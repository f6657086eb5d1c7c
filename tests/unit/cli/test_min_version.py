"""`--min-version`, with which the operator of 0.7.0 checks an image."""

import pytest

from gossip_price import __version__
from gossip_price.cli import run


@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        ([f"--min-version={__version__}"], 0),
        (["--min-version", "0.0.10"], 0),
        (["--min-version", "0.1000.0"], 2),
        (["--min-version", "latest"], 2),
    ],
)
def test_command_compares_its_version(arguments: list[str], code: int) -> None:
    with pytest.raises(SystemExit) as caught:
        run(arguments)
    assert caught.value.code == code
