"""Settings that the last release's node does not know: the operator avoids them, or names them."""

import re

from compat.source_tree import LAST_RELEASE, extract_release
from support.kube.unknown_settings import CASES, describe_exit, make_variables


def test_operator_names_the_setting(tmp_path):
    release = extract_release(LAST_RELEASE, tmp_path / "release")
    for number, (name, variables) in enumerate(CASES.items()):
        log = tmp_path / f"{number}.log"
        assert release.start("node", log=log, **make_variables(tmp_path, variables)).wait() == 2
        assert re.search(f"the image does not support {name};", describe_exit(log.read_text()))
