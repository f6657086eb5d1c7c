# The simulated price feed of `make kind FEED=simulated`, which sets the image.
apiVersion: v1
kind: Namespace
metadata:
  name: price-sources
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: feed
  namespace: price-sources
spec:
  selector:
    matchLabels: {app: feed}
  template:
    metadata:
      labels: {app: feed}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
      # On the control plane, so that draining a worker does not interrupt the feed.
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations: [{operator: Exists}]
      containers:
        - name: feed
          image: NODE_IMAGE
          imagePullPolicy: IfNotPresent
          args: [feed, --host, 0.0.0.0, --port, "8080", --volatility, "0.001"]
          ports: [{containerPort: 8080}]
          readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
          # Without a CPU request, it responds too late while other pods start.
          resources: {requests: {cpu: 200m}}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
---
apiVersion: v1
kind: Service
metadata:
  name: feed
  namespace: price-sources
spec:
  selector: {app: feed}
  ports: [{port: 8080}]
