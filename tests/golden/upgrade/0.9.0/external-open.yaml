given:
  name: open
  spec:
    nodes:
      count: 3
    price:
      sources:
      - name: mine
        url: http://prices.local:9000/{pair}
        path:
        - a
        - $$b
    postgres:
      external:
        secretName: warehouse
        key: dsn
    access:
      mode: Open
      peers:
        bootstrap:
        - /dns4/b.partner.example/tcp/9001/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq
      extraEgress:
      - to:
        - ipBlock:
            cidr: 192.0.2.0/24
    deletionPolicy: Delete
  database:
    secret_name: warehouse
    key: dsn
    ports:
    - 6432
    fingerprint: f1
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
    ip_family: ip6
  defaults:
    node_image: ghcr.io/gossip-price/node:0.1.0
    postgres_image: postgres:17
    image_pull_policy: IfNotPresent
    image_pull_secrets: []
    runbooks: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks
workloads:
  StatefulSet/open-bootstrap:
    templateHash: d1e62c1e6d4296c1
    immutableHash: e9a893e3b4c5d63a
    template:
      metadata:
        labels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: open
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
            value: /ip6/$(POD_IP)/tcp/8000
          - name: GP_HTTPADDR
            value: '[::]:8080'
          - name: GP_NETWORK_FILE
            value: /etc/gossip-price/network/network.json
          - name: GP_ACCESS
            value: Open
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
                name: open-bootstrap-0
                items:
                - key: identity.key
                  path: open-bootstrap-0/identity.key
                optional: true
            - secret:
                name: open-bootstrap-1
                items:
                - key: identity.key
                  path: open-bootstrap-1/identity.key
                optional: true
            - secret:
                name: open-bootstrap-2
                items:
                - key: identity.key
                  path: open-bootstrap-2/identity.key
                optional: true
            - secret:
                name: open-bootstrap-3
                items:
                - key: identity.key
                  path: open-bootstrap-3/identity.key
                optional: true
            - secret:
                name: open-bootstrap-4
                items:
                - key: identity.key
                  path: open-bootstrap-4/identity.key
                optional: true
            - secret:
                name: open-bootstrap-5
                items:
                - key: identity.key
                  path: open-bootstrap-5/identity.key
                optional: true
            - secret:
                name: open-bootstrap-6
                items:
                - key: identity.key
                  path: open-bootstrap-6/identity.key
                optional: true
            - secret:
                name: open-bootstrap-7
                items:
                - key: identity.key
                  path: open-bootstrap-7/identity.key
                optional: true
            - secret:
                name: open-bootstrap-8
                items:
                - key: identity.key
                  path: open-bootstrap-8/identity.key
                optional: true
            defaultMode: 288
        - name: network
          configMap:
            name: open-network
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
                    app.kubernetes.io/instance: open
                    app.kubernetes.io/component: bootstrap
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: open
                    app.kubernetes.io/component: bootstrap
        serviceAccountName: open-bootstrap
        terminationGracePeriodSeconds: 30
  Deployment/open-node-0:
    templateHash: ac9a4cc84d8f9778
    immutableHash: fd008693715ff016
    template:
      metadata:
        labels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: open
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
            value: /ip6/$(POD_IP)/tcp/8000
          - name: GP_HTTPADDR
            value: '[::]:8080'
          - name: GP_NETWORK_FILE
            value: /etc/gossip-price/network/network.json
          - name: GP_ACCESS
            value: Open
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
            value: '[{"name": "mine", "url": "http://prices.local:9000/{pair}", "path": ["a", "$$$$b"]}]'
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
            secretName: open-node-0
            defaultMode: 288
        - name: network
          configMap:
            name: open-network
        - name: database
          secret:
            secretName: warehouse
            items:
            - key: dsn
              path: url
            defaultMode: 288
            optional: true
        - name: journal
          persistentVolumeClaim:
            claimName: open-node-0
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
                    app.kubernetes.io/instance: open
                    app.kubernetes.io/component: node
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: open
                    app.kubernetes.io/component: node
        serviceAccountName: open-nodes
        terminationGracePeriodSeconds: 30
  Deployment/open-node-1:
    templateHash: 5f54202549779f96
    immutableHash: 2321a84a18fabb38
  Deployment/open-node-2:
    templateHash: c01517620226bd13
    immutableHash: deb7ad27e6725346
  Job/open-migrate-2f7f695bc3: {}
