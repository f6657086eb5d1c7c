"""Installs the signature library coincurve, which has no wheel after Python 3.13.

    python -m gossip_price.install_coincurve [INSTALL COMMAND…]

The default command is this interpreter's `pip install`; `uv pip install` also works. It builds
coincurve's unmodified source release, and changes nothing if that version is installed.

make and the Dockerfiles run this file by its path, so it imports only the standard library.
Delete it, and its uses, once coincurve has a wheel for the Python in `.python-version`.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

REQUIREMENT: Final = "coincurve==21.0.0"
#: They cannot apply to a whole installation, because other packages need a newer setuptools.
_BUILD_CONSTRAINTS: Final = (
    # The build looks for cffi's licence where only these versions put it:
    # https://github.com/ofek/coincurve/issues/219
    "cffi==1.17.1",
    "setuptools<77",
    # The build has no upper bounds of its own, so a new release of these could break it too.
    "hatchling==1.33.0",
    "scikit-build-core==1.2.1",
)
_CONSTRAINT_VARIABLES: Final = ("PIP_BUILD_CONSTRAINT", "UV_BUILD_CONSTRAINT")
#: Link the system's libsecp256k1, from Debian 12's version on, instead of downloading its source.
_SYSTEM_LIBRARY: Final = {
    "COINCURVE_IGNORE_SYSTEM_LIB": "OFF",
    "SKBUILD_CMAKE_DEFINE": "VENDORED_LIBRARY_PKG_CONFIG_VERSION=0.2.0",
}


def install(installer: Sequence[str]) -> int:
    """Install coincurve with the command `installer`, and return its exit code."""
    with tempfile.TemporaryDirectory() as directory:
        constraints = Path(directory, "build-constraints.txt")
        constraints.write_text("\n".join(_BUILD_CONSTRAINTS))
        variables = dict.fromkeys(_CONSTRAINT_VARIABLES, str(constraints)) | _SYSTEM_LIBRARY
        # A cache may hold a cffi that was built without the constraints.
        command = [*installer, "--no-cache-dir", REQUIREMENT]
        return subprocess.call(command, env=os.environ | variables)  # noqa: S603 - the user's own


if __name__ == "__main__":
    exit_code = install(sys.argv[1:] or [sys.executable, "-m", "pip", "install"])
    if exit_code != 0:
        sys.stderr.write(
            "Installing coincurve failed; see the error above. Its build needs uv or at least pip"
            " 25.3, Python's headers, and the Debian packages gcc, libc6-dev, make, pkg-config,"
            " libffi-dev and libsecp256k1-dev, or their equivalents.\n"
        )
    sys.exit(exit_code)
