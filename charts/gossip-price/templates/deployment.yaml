apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "gossip-price.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gossip-price.labels" . | nindent 4 }}
  {{- with .Values.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- include "gossip-price.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "gossip-price.lastingLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "gossip-price.serviceAccountName" . }}
      # The ServiceAccount disables token mounting, so pods that need the API must opt in.
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "gossip-price.image" (list . .Values.image) }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - name: GPO_NODE_IMAGE
              value: {{ include "gossip-price.image" (list . .Values.nodeImage) }}
            - name: GPO_POSTGRES_IMAGE
              value: {{ .Values.postgresImage | quote }}
            - name: GPO_IMAGE_PULL_POLICY
              value: {{ .Values.nodeImage.pullPolicy }}
            - name: GPO_IMAGE_PULL_SECRETS
              value: {{ join "," .Values.networkImagePullSecrets | quote }}
            - name: GPO_NAMESPACES
              value: {{ join "," .Values.watchNamespaces | quote }}
            - name: GPO_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: GPO_IDENTITY
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: GPO_POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: POD_TEMPLATE_HASH
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['pod-template-hash']"}}
            - name: GPO_LEASE
              value: {{ include "gossip-price.fullname" . }}
            - name: GPO_LEASE_DURATION
              value: {{ .Values.operator.leaseDuration | quote }}
            - name: GPO_RESYNC
              value: {{ .Values.operator.resync | quote }}
            - name: GPO_RESYNC_MOVING
              value: {{ .Values.operator.resyncMoving | quote }}
            - name: GPO_RUNBOOKS
              value: {{ .Values.operator.runbooks | quote }}
            - name: GPO_LOGFORMAT
              value: {{ .Values.operator.logFormat }}
            - name: GPO_LOGLEVEL
              value: {{ .Values.operator.logLevel }}
            {{- with .Values.operator.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8080, protocol: TCP}
          # Allow a minute for startup. Afterwards, /livez fails if a reconciliation or kopf hangs.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {path: /livez, port: http}
            {{- toYaml .Values.livenessProbe | nindent 12 }}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            {{- toYaml .Values.readinessProbe | nindent 12 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
