---
# Source: gossip-price/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: prices
  namespace: oracle
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: prices
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.10.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: gossip-price-0.10.0
spec:
  replicas: 1
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price-operator
      app.kubernetes.io/instance: prices
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price-operator
        app.kubernetes.io/instance: prices
        app.kubernetes.io/component: operator
        app.kubernetes.io/part-of: gossip-price
    spec:
      serviceAccountName: made-by-hand
      # The ServiceAccount disables token mounting, so pods that need the API must opt in.
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: ghcr.io/gossip-price/operator:0.10.0
          imagePullPolicy: IfNotPresent
          env:
            - name: GPO_NODE_IMAGE
              value: ghcr.io/gossip-price/node:0.10.0
            - name: GPO_POSTGRES_IMAGE
              value: "postgres:17"
            - name: GPO_IMAGE_PULL_POLICY
              value: IfNotPresent
            - name: GPO_IMAGE_PULL_SECRETS
              value: ""
            - name: GPO_NAMESPACES
              value: ""
            - name: GPO_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: GPO_IDENTITY
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: GPO_POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: POD_TEMPLATE_HASH
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['pod-template-hash']"}}
            - name: GPO_LEASE
              value: prices
            - name: GPO_LEASE_DURATION
              value: "15s"
            - name: GPO_RESYNC
              value: "60s"
            - name: GPO_RESYNC_MOVING
              value: "5s"
            - name: GPO_RUNBOOKS
              value: "https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks"
            - name: GPO_LOGFORMAT
              value: json
            - name: GPO_LOGLEVEL
              value: info
          ports:
            - {name: http, containerPort: 8080, protocol: TCP}
          # Allow a minute for startup. Afterwards, /livez fails if a reconciliation or kopf hangs.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {path: /livez, port: http}
            failureThreshold: 3
            periodSeconds: 20
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            failureThreshold: 3
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
---
# Source: gossip-price/templates/tests/operator.yaml
apiVersion: v1
kind: Pod
metadata:
  name: prices-test
  namespace: oracle
  labels:
    app.kubernetes.io/name: gossip-price-test
    app.kubernetes.io/instance: prices
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.10.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: gossip-price-0.10.0
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  serviceAccountName: made-by-hand
  automountServiceAccountToken: true
  securityContext:
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: test
      image: ghcr.io/gossip-price/operator:0.10.0
      imagePullPolicy: IfNotPresent
      command: [python, -c]
      args:
        - |
          """The `helm test` check: PriceNetworks can be listed and an operator is renewing the Lease.
          
          It runs with the operator's ServiceAccount. On failure it prints the reason and exits with code 1.
          """
          
          from __future__ import annotations
          
          import json
          import os
          import ssl
          import sys
          import time
          import urllib.request
          from pathlib import Path
          from typing import Any
          
          ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
          DEADLINE_S = 60.0
          
          
          def get(path: str) -> Any:
              """Send a GET request to the API server and return the decoded JSON response."""
              host = os.environ["KUBERNETES_SERVICE_HOST"]
              host = f"[{host}]" if ":" in host else host
              request = urllib.request.Request(
                  f"https://{host}:{os.environ['KUBERNETES_SERVICE_PORT']}{path}",
                  headers={"Authorization": f"Bearer {(ACCOUNT / 'token').read_text()}"},
              )
              context = ssl.create_default_context(cafile=str(ACCOUNT / "ca.crt"))
              # Like kubectl, accept the certificates of older clusters, which have no key identifiers.
              context.verify_flags &= ~ssl.VERIFY_X509_STRICT
              with urllib.request.urlopen(request, timeout=10, context=context) as response:  # noqa: S310 - https
                  return json.load(response)
          
          
          def check() -> str:
              """Return the leader's identity. Raises OSError if a request fails or the check times out."""
              for namespace in os.environ["WATCHED"].split(","):
                  within = f"/namespaces/{namespace}" if namespace else ""
                  get(f"/apis/gossip-price.io/v1alpha1{within}/pricenetworks?limit=1")
              leases = f"/apis/coordination.k8s.io/v1/namespaces/{os.environ['NAMESPACE']}/leases"
              seen: set[tuple[str, str]] = set()
              deadline = time.monotonic() + DEADLINE_S
              while time.monotonic() < deadline:
                  spec = get(f"{leases}/{os.environ['LEASE']}")["spec"]
                  seen.add((spec["holderIdentity"], spec["renewTime"]))
                  if len(seen) > 1 and spec["holderIdentity"]:
                      return str(spec["holderIdentity"])
                  time.sleep(1)
              raise TimeoutError(
                  f"no operator renewed Lease {os.environ['LEASE']} within {DEADLINE_S:.0f} s;"
                  " check the operator's pod and log"
              )
          
          
          if __name__ == "__main__":
              try:
                  sys.stdout.write(f"{check()} is the active operator\n")
              except OSError as error:
                  sys.exit(f"{type(error).__name__}: {error}")
          
      env:
        - name: NAMESPACE
          value: oracle
        - name: LEASE
          value: prices
        - name: WATCHED
          value: ""
      resources:
        limits:
          memory: 256Mi
        requests:
          cpu: 50m
          memory: 128Mi
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        readOnlyRootFilesystem: true
