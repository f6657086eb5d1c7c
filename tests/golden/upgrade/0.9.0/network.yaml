given:
  name: eth-usd
  spec:
    pairs:
    - ETH-USD
    price:
      interval: 10m
      sources:
      - name: coinbase
    consensus:
      settle: 30s
    nodes:
      count: 4
    transport: PyLibp2p
  database: null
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
  StatefulSet/eth-usd-postgres:
    templateHash: 586ded84ad3ba78e
    immutableHash: c9f39c6e61146bf3
    template:
      metadata:
        labels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: eth-usd
          app.kubernetes.io/component: postgres
        annotations:
          gossip-price.io/passwords-hash: ''
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        securityContext:
          runAsNonRoot: true
          runAsUser: 999
          runAsGroup: 999
          fsGroup: 999
          fsGroupChangePolicy: OnRootMismatch
          seccompProfile:
            type: RuntimeDefault
        containers:
        - name: postgres
          image: postgres:17
          imagePullPolicy: IfNotPresent
          env:
          - name: PGDATA
            value: /var/lib/postgresql/data/pgdata
          - name: POSTGRES_INITDB_ARGS
            value: --auth-host=scram-sha-256
          - name: POSTGRES_PASSWORD
            valueFrom:
              fieldRef:
                fieldPath: metadata.uid
          ports:
          - name: postgres
            containerPort: 5432
            protocol: TCP
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
          - name: secret
            mountPath: /etc/postgres
            readOnly: true
          - name: data
            mountPath: /var/lib/postgresql/data
          - name: run
            mountPath: /var/run/postgresql
          - name: tmp
            mountPath: /tmp
          startupProbe:
            exec:
              command:
              - psql
              - --username=postgres
              - --dbname=postgres
              - --no-psqlrc
              - --quiet
              - --set=ON_ERROR_STOP=1
              - --command=ALTER ROLE postgres PASSWORD NULL
              - --file=/etc/postgres/roles.sql
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            exec:
              command:
              - pg_isready
              - --host=127.0.0.1
              - --username=postgres
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec:
              command:
              - pg_isready
              - --host=127.0.0.1
              - --username=postgres
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
        volumes:
        - name: secret
          secret:
            secretName: eth-usd-postgres
            items:
            - key: roles.sql
              path: roles.sql
            defaultMode: 288
        - name: data
          persistentVolumeClaim:
            claimName: eth-usd-postgres
        - name: run
          emptyDir:
            sizeLimit: 16Mi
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
                    app.kubernetes.io/instance: eth-usd
                    app.kubernetes.io/component: postgres
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: eth-usd
                    app.kubernetes.io/component: postgres
        serviceAccountName: eth-usd-postgres
        terminationGracePeriodSeconds: 120
  StatefulSet/eth-usd-bootstrap:
    templateHash: db462fe4d9513089
    immutableHash: 8e6dcff916513133
    template:
      metadata:
        labels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: eth-usd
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
          - name: GP_TRANSPORT
            value: py-libp2p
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
          terminationMessagePolicy: FallbackToLogsOnError
        volumes:
        - name: keys
          projected:
            sources:
            - secret:
                name: eth-usd-bootstrap-0
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-0/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-1
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-1/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-2
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-2/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-3
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-3/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-4
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-4/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-5
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-5/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-6
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-6/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-7
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-7/identity.key
                optional: true
            - secret:
                name: eth-usd-bootstrap-8
                items:
                - key: identity.key
                  path: eth-usd-bootstrap-8/identity.key
                optional: true
            defaultMode: 288
        - name: network
          configMap:
            name: eth-usd-network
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
                    app.kubernetes.io/instance: eth-usd
                    app.kubernetes.io/component: bootstrap
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: eth-usd
                    app.kubernetes.io/component: bootstrap
        serviceAccountName: eth-usd-bootstrap
        terminationGracePeriodSeconds: 30
  Deployment/eth-usd-node-0:
    templateHash: 875f6c00651519ef
    immutableHash: 476ec70f9e6e3a22
    template:
      metadata:
        labels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: eth-usd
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
          - name: GP_TRANSPORT
            value: py-libp2p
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
            secretName: eth-usd-node-0
            defaultMode: 288
        - name: network
          configMap:
            name: eth-usd-network
        - name: database
          secret:
            secretName: eth-usd-postgres
            items:
            - key: url
              path: url
            defaultMode: 288
            optional: true
        - name: journal
          persistentVolumeClaim:
            claimName: eth-usd-node-0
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
                    app.kubernetes.io/instance: eth-usd
                    app.kubernetes.io/component: node
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: eth-usd
                    app.kubernetes.io/component: node
        serviceAccountName: eth-usd-nodes
        terminationGracePeriodSeconds: 30
  Deployment/eth-usd-node-1:
    templateHash: 946501fb802644ca
    immutableHash: 6823bacd0a440c46
  Deployment/eth-usd-node-2:
    templateHash: 4c2c63570ada2599
    immutableHash: ae7c0e93a0f435c8
  Deployment/eth-usd-node-3:
    templateHash: 2c22393293e1e3ef
    immutableHash: 949dc9511a3459e2
  Job/eth-usd-migrate-0891a8feb6: {}
