given:
  name: a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here
  spec:
    nodes:
      count: 3
    postgres:
      cloudNativePG:
        clusterName: pg
  database:
    secret_name: pg-app
    key: uri
    ports:
    - 5432
    fingerprint: f2
    owner_key: null
    major: null
    roles_hash: ''
    hosts: []
    is_format1: false
    has_ca: false
    kept_image: null
    reports_log: false
    has_shared_memory: false
    needs_script_filter: false
    warnings: []
    reader: null
    reader_problem: null
    target: null
  capabilities:
    pod_monitor: false
    prometheus_rule: false
    cloud_native_pg: false
    chooses_users: false
    ip_family: ip4
  defaults:
    node_image: ghcr.io/gossip-price/node:0.1.0
    postgres_image: postgres:17
    image_pull_policy: IfNotPresent
    image_pull_secrets: []
    runbooks: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks
workloads:
  StatefulSet/a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap:
    templateHash: 52191d554fb31c7e
    immutableHash: ed7f2f8df7d79bc6
    template:
      metadata:
        labels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here
          app.kubernetes.io/component: bootstrap
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        securityContext:
          runAsNonRoot: true
          runAsUser: 65532
          runAsGroup: 65532
          fsGroup: 65532
          fsGroupChangePolicy: OnRootMismatch
          seccompProfile:
            type: RuntimeDefault
        containers:
        - name: bootstrap
          image: ghcr.io/gossip-price/node:0.1.0
          imagePullPolicy: IfNotPresent
          args:
          - node
          env:
          - name: POD_IP
            valueFrom:
              fieldRef:
                fieldPath: status.podIP
          - name: POD_NAME
            valueFrom:
              fieldRef:
                fieldPath: metadata.name
          - name: GP_CONNECTIONADDR
            value: /ip4/$(POD_IP)/tcp/8000
          - name: GP_HTTPADDR
            value: 0.0.0.0:8080
          - name: GP_NETWORK_FILE
            value: /etc/gossip-price/network/network.json
          - name: GP_ACCESS
            value: Private
          - name: GP_LOGFORMAT
            value: json
          - name: GP_BOOTSTRAP
            value: 'true'
          - name: GP_IDENTITYKEY_FILE
            value: /etc/gossip-price/keys/$(POD_NAME)/identity.key
          ports:
          - name: http
            containerPort: 8080
            protocol: TCP
          - name: p2p
            containerPort: 8000
            protocol: TCP
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
          - name: keys
            mountPath: /etc/gossip-price/keys
            readOnly: true
          - name: network
            mountPath: /etc/gossip-price/network
            readOnly: true
          - name: tmp
            mountPath: /tmp
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
        volumes:
        - name: keys
          projected:
            sources:
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-0
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-0/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-1
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-1/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-2
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-2/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-3
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-3/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-4
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-4/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-5
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-5/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-6
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-6/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-7
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-7/identity.key
                optional: true
            - secret:
                name: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-8
                items:
                - key: identity.key
                  path: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap-8/identity.key
                optional: true
            defaultMode: 288
        - name: network
          configMap:
            name: a-name-that-is-as-long-as-kubernetes-lets-a-na-340b65f7-network
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        affinity:
          podAntiAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here
                    app.kubernetes.io/component: bootstrap
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here
                    app.kubernetes.io/component: bootstrap
        serviceAccountName: a-name-that-is-as-long-as-kuberne-340b65f7-bootstrap
        terminationGracePeriodSeconds: 30
  Deployment/a-name-that-is-as-long-as-kubernetes-lets-a-nam-340b65f7-node-0:
    templateHash: e1c7d5047ec529d0
    immutableHash: 86b86bc2d537e39a
    template:
      metadata:
        labels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here
          app.kubernetes.io/component: node
          gossip-price.io/node: '0'
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        securityContext:
          runAsNonRoot: true
          runAsUser: 65532
          runAsGroup: 65532
          fsGroup: 65532
          fsGroupChangePolicy: OnRootMismatch
          seccompProfile:
            type: RuntimeDefault
        containers:
        - name: node
          image: ghcr.io/gossip-price/node:0.1.0
          imagePullPolicy: IfNotPresent
          args:
          - node
          env:
          - name: POD_IP
            valueFrom:
              fieldRef:
                fieldPath: status.podIP
          - name: POD_NAME
            valueFrom:
              fieldRef:
                fieldPath: metadata.name
          - name: GP_CONNECTIONADDR
            value: /ip4/$(POD_IP)/tcp/8000
          - name: GP_HTTPADDR
            value: 0.0.0.0:8080
          - name: GP_NETWORK_FILE
            value: /etc/gossip-price/network/network.json
          - name: GP_ACCESS
            value: Private
          - name: GP_LOGFORMAT
            value: json
          - name: GP_SIGNINGKEY_FILE
            value: /etc/gossip-price/keys/signing.key
          - name: GP_IDENTITYKEY_FILE
            value: /etc/gossip-price/keys/identity.key
          - name: GP_JOURNAL_FILE
            value: /var/lib/gossip-price/journal.sqlite
          - name: GP_DATABASEURL_FILE
            value: /etc/gossip-price/database/url
          - name: GP_SOURCES
            value: '[{"name": "coinbase"}]'
          - name: GP_MINSOURCES
            value: '1'
          ports:
          - name: http
            containerPort: 8080
            protocol: TCP
          - name: p2p
            containerPort: 8000
            protocol: TCP
          resources:
            requests:
              cpu: 100m
              memory: 192Mi
            limits:
              memory: 384Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
          - name: keys
            mountPath: /etc/gossip-price/keys
            readOnly: true
          - name: network
            mountPath: /etc/gossip-price/network
            readOnly: true
          - name: database
            mountPath: /etc/gossip-price/database
            readOnly: true
          - name: journal
            mountPath: /var/lib/gossip-price
          - name: tmp
            mountPath: /tmp
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          lifecycle:
            preStop:
              exec:
                command:
                - sleep
                - '5'
          terminationMessagePolicy: FallbackToLogsOnError
        volumes:
        - name: keys
          secret:
            secretName: a-name-that-is-as-long-as-kubernetes-lets-a-nam-340b65f7-node-0
            defaultMode: 288
        - name: network
          configMap:
            name: a-name-that-is-as-long-as-kubernetes-lets-a-na-340b65f7-network
        - name: database
          secret:
            secretName: pg-app
            items:
            - key: uri
              path: url
            defaultMode: 288
            optional: true
        - name: journal
          persistentVolumeClaim:
            claimName: a-name-that-is-as-long-as-kubernetes-lets-a-nam-340b65f7-node-0
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        affinity:
          podAntiAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here
                    app.kubernetes.io/component: node
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here
                    app.kubernetes.io/component: node
        serviceAccountName: a-name-that-is-as-long-as-kubernetes-lets-a-name-340b65f7-nodes
        terminationGracePeriodSeconds: 30
  Deployment/a-name-that-is-as-long-as-kubernetes-lets-a-nam-340b65f7-node-1:
    templateHash: bba78bdde11045ad
    immutableHash: 3720733418e98a9f
  Deployment/a-name-that-is-as-long-as-kubernetes-lets-a-nam-340b65f7-node-2:
    templateHash: f4fb6338ee636e00
    immutableHash: f42535504312f439
  Job/a-name-that-is-as-long-as-kubernete-340b65f7-migrate-91e28a8f7f: {}
