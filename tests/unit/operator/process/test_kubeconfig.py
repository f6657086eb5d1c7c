"""An unusable KUBECONFIG is reported with its cause."""

import pytest

from gossip_price_operator.cluster.kube import Kube, NoClusterError

VALID = """
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
users: [{name: test, user: {token: secret-token}}]
clusters:
- name: test
  cluster:
    server: https://127.0.0.1:1
"""


@pytest.fixture
def connect(tmp_path, monkeypatch):
    async def connect(path):
        monkeypatch.setenv("KUBECONFIG", path)
        async with Kube.connect(lambda *_: None) as kube:  # sends no request
            return kube

    monkeypatch.chdir(tmp_path)
    return connect


@pytest.mark.parametrize(
    ("path", "cause"),
    [
        ("absent", "No such file"),
        ("~no-such-user/config", "No such file"),
        pytest.param("x" * 300, "File name too long", id="long"),
        (".", "Is a directory"),
        ("loop", "symbolic links"),
        ("/dev/null", "pipe or device"),
    ],
)
async def test_unreadable_path(connect, tmp_path, path, cause):
    (tmp_path / "loop").symlink_to("loop")
    with pytest.raises(NoClusterError, match=f"{path}: .*{cause}"):
        await connect(path)


@pytest.mark.parametrize(
    "content", [b"", b"text", b"[1]", b"token: [secret-token", VALID.encode("utf-16")], ids=range(5)
)
async def test_invalid_content_is_not_quoted(connect, tmp_path, content):
    (tmp_path / "config").write_bytes(content)
    with pytest.raises(NoClusterError, match="config: not a valid kubeconfig") as raised:
        await connect("config")
    assert "secret-token" not in str(raised.value)


@pytest.mark.parametrize(("file", "cause"), [("absent.crt", "absent.crt"), ("config", "TLS")])
async def test_unusable_certificate(connect, tmp_path, file, cause):
    (tmp_path / "config").write_text(f"{VALID}    certificate-authority: {file}\n")
    with pytest.raises(NoClusterError, match=cause):
        await connect("config")


async def test_one_existing_file_in_a_list_is_enough(connect, tmp_path):
    (tmp_path / "config").write_text(VALID)
    assert isinstance(await connect("absent:config"), Kube)
