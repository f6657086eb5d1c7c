"""An admission webhook that adds a container, which never exits, to the pods of Jobs."""

from __future__ import annotations

import base64
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from e2e import images
from e2e.cluster import Cluster
from e2e.price_feed import NAMESPACE, make_feed
from support.sources.certificates import make_certificate

_NAME = "injector"
_SERVER = """
import base64, http.server, json, os, ssl, sys

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        sidecar = {
            "name": "mesh-proxy",
            "image": sys.argv[2],
            "command": ["python", "-c", "import signal as s; s.signal(15, print); s.pause()"],
            "securityContext": request["object"]["spec"]["containers"][0]["securityContext"],
        }
        patch = json.dumps([{"op": "add", "path": "/spec/containers/0", "value": sidecar}])
        review["response"] = {
            "uid": request["uid"],
            "allowed": True,
            "patchType": "JSONPatch",
            "patch": base64.b64encode(patch.encode()).decode(),
        }
        body = json.dumps(review).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

pem = os.memfd_create("pem")
os.write(pem, sys.argv[1].encode())
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(f"/proc/self/fd/{pem}")
server = http.server.ThreadingHTTPServer(("", 8080), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""


@contextmanager
def inject_sidecars(cluster: Cluster, namespace: str, directory: Path) -> Iterator[None]:
    """Inject the sidecar into the pods that Jobs create in a namespace meanwhile."""
    pem = make_certificate(directory, [f"{_NAME}.{NAMESPACE}.svc"]).read_text()
    _, deployment, service = make_feed(_NAME, str(images.NODE))
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    container |= {"command": ["python", "-c", _SERVER], "args": [pem, str(images.NODE)]}
    cluster.apply(deployment, service)
    cluster.kubectl("-n", NAMESPACE, "rollout", "status", f"deployment/{_NAME}")
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}
    webhook = {
        "name": "injector.gossip-price.test",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {
            "service": {"namespace": NAMESPACE, "name": _NAME, "port": 8080},
            "caBundle": base64.b64encode(pem.encode()).decode(),
        },
        "rules": [rule | {"operations": ["CREATE"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "objectSelector": {"matchExpressions": [{"key": "job-name", "operator": "Exists"}]},
    }
    kind = "MutatingWebhookConfiguration"
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind}
    cluster.apply(head | {"metadata": {"name": _NAME}, "webhooks": [webhook]})
    try:
        yield
    finally:
        cluster.kubectl("delete", kind, _NAME)
        cluster.kubectl("-n", NAMESPACE, "delete", "deployment,service", _NAME)
