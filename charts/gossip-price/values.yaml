# The values table in README.md is generated from the description comments in this file.

# -- Number of operator replicas. One is elected leader, and the others are standbys.
replicas: 1

image:
  # -- Repository of the operator image.
  repository: ghcr.io/gossip-price/operator
  # -- Tag of the operator image. Empty means the chart's appVersion.
  tag: ""
  # -- Digest of the operator image (`sha256:…`). Overrides the tag.
  digest: ""
  # -- Pull policy of the operator image.
  pullPolicy: IfNotPresent

# The default image for networks whose spec does not set one.
nodeImage:
  # -- Repository of the default image for nodes, bootstrap nodes, migrations and pushers.
  repository: ghcr.io/gossip-price/node
  # -- Tag of the node image. Empty means the chart's appVersion. A change rolls out to networks that set no image.
  tag: ""
  # -- Digest of the node image (`sha256:…`). Overrides the tag.
  digest: ""
  # -- Pull policy for all of a network's pods, including Postgres.
  pullPolicy: IfNotPresent

# -- Default image for a managed Postgres. It stays at 17, because another major version cannot open existing volumes.
postgresImage: postgres:17

# -- Pull Secrets for the operator image, in the release namespace, as `- name: …` entries.
imagePullSecrets: []
# -- Names of pull Secrets for network pods. They must exist in each network's namespace.
networkImagePullSecrets: []

# -- Namespaces to watch. Empty means all, which needs cluster-wide RBAC permissions.
watchNamespaces: []

crds:
  # -- Install and upgrade the PriceNetwork CRD. `helm uninstall` keeps it.
  install: true

rbac:
  # -- Create the operator's roles and role bindings.
  create: true
  # -- Let the built-in `view` role read PriceNetworks, and `edit` and `admin` change them.
  aggregate: true

serviceAccount:
  # -- Create the operator's ServiceAccount.
  create: true
  # -- ServiceAccount name. Empty means the Deployment's name, or `default` if `create` is false.
  name: ""
  # -- Annotations for the ServiceAccount.
  annotations: {}

operator:
  # -- Log level: `debug`, `info`, `warning` or `error`.
  logLevel: info
  # -- Log format: `text` or `json`.
  logFormat: json
  # -- How often the operator rechecks a network that has no change in progress.
  resync: 60s
  # -- How soon the operator rechecks a network during a change. The delay grows while nothing happens.
  resyncMoving: 5s
  # -- How long a standby operator waits before it replaces a leader that has stopped responding.
  leaseDuration: 15s
  # -- Base URL of the runbooks that alerts link to. Set it to your own copy of docs/runbooks.
  runbooks: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks
  # -- Extra environment variables for the operator, in the format of a container's `env`.
  extraEnv: []

# Monitoring for the operator. Each network configures its own in `spec.monitoring`. The PodMonitor
# and PrometheusRule are created only if the Prometheus Operator's CRDs exist.
monitoring:
  # -- Create a PodMonitor for the operator's metrics.
  podMonitor: true
  # -- Create a PrometheusRule with the operator's alerts.
  rules: true
  # -- Create a ConfigMap with the Grafana dashboard for networks.
  dashboard: false
  # -- Labels that Grafana's sidecar uses to find the dashboard ConfigMap.
  dashboardLabels: {grafana_dashboard: "1"}
  # -- Extra labels for the PodMonitor and PrometheusRule, to match your Prometheus selectors.
  labels: {}

# -- Resource requests and limits of the operator container.
resources:
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 256Mi}

# -- Security context of the operator pod. The default meets the `restricted` Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
# -- Security context of the operator container.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# -- Timing of the readiness probe, which fails while a watch is down or the API server stops responding.
readinessProbe: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 3}
# -- Timing of the liveness probe, which fails if a reconciliation hangs or a watch is no longer retried.
livenessProbe: {periodSeconds: 20, timeoutSeconds: 5, failureThreshold: 3}

# -- Extra labels for every object in the chart except the CRD.
extraLabels: {}
# -- Annotations for the operator Deployment.
annotations: {}
# -- Extra labels for the operator pod.
podLabels: {}
# -- Annotations for the operator pod.
podAnnotations: {}
# -- Seconds that the operator has to shut down before it is killed.
terminationGracePeriodSeconds: 15
# -- Node selector for the operator pod.
nodeSelector: {}
# -- Affinity rules for the operator pod.
affinity: {}
# -- Tolerations for the operator pod.
tolerations: []
# -- Topology spread constraints for the operator pods. Each needs its own `labelSelector`.
topologySpreadConstraints: []
# -- Priority class of the operator pod.
priorityClassName: ""

network:
  # -- Create a PriceNetwork in the release namespace. Helm needs the CRD to exist first. `helm uninstall` keeps it.
  create: false
  # -- Name of the PriceNetwork.
  name: eth-usd
  # -- Spec of the PriceNetwork, as in examples/everything.yaml. Empty means four nodes for ETH-USD.
  spec: {}

# -- Prefix for the names of the chart's objects. Empty means the release name.
fullnameOverride: ""
