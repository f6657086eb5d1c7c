given:
  name: treasury
  spec:
    pairs:
    - BTC-USD
    - ETH-BTC
    - name: ETH-USD
      band: true
      bandFloor: 0.1%
    price:
      interval: 5m
      sources:
      - name: coinbase
      - name: kraken
      - name: in-house
        url: https://prices.example.com/v1/{base}/{quote}
        path:
        - data
        - last
        timePath:
        - data
        - time
        timeUnit: ms
        aliases:
          BTC: XBT
        echoes:
        - path:
          - data
          - symbol
          text: '{base}{quote}'
        headers:
          X-Api-Key:
            secret:
              name: in-house-prices
              key: token
        stream:
          url: wss://prices.example.com/v1/stream
          subscribe: '{"subscribe": "{base}{quote}"}'
          marketPath:
          - symbol
          market: '{base}{quote}'
          path:
          - last
        simulated: false
      minSources: 2
      derived:
        ETH-BTC:
        - ETH-USD
        - BTC-USD
      weights: Equal
      streams: true
      proxy:
        url: http://proxy.example.com:3128
      ca:
        kind: ConfigMap
        name: company-ca
        key: ca.crt
      maxDeviation: 1%
      maxRolloutChange: 5%
    consensus:
      minimumSigners: 5
      settle: 30s
    nodes:
      count: 7
      image: ghcr.io/gossip-price/node:0.9.0
      resources:
        requests:
          cpu: 100m
          memory: 192Mi
        limits:
          memory: 256Mi
      storage:
        size: 1Gi
        storageClassName: standard
      evidenceSize: 32Mi
      affinity: {}
      tolerations:
      - key: dedicated
        value: oracles
        effect: NoSchedule
      priorityClassName: oracles
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      podTemplate:
        metadata:
          annotations:
            example.com/team: treasury
        spec:
          nodeSelector:
            pool: oracles
      expose:
        type: NodePort
        host: prices.example.com
        annotations: {}
    memberNames:
      '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF': Globex
    bootstrap:
      replicas: 2
      image: ghcr.io/gossip-price/node:0.9.0
      resources:
        requests:
          cpu: 50m
          memory: 128Mi
      affinity: {}
      tolerations: []
      topologySpreadConstraints: []
      podTemplate: {}
    postgres:
      managed:
        image: postgres:17
        resources:
          requests:
            cpu: 500m
            memory: 1Gi
          limits:
            memory: 2Gi
        storage:
          size: 20Gi
          storageClassName: fast
        parameters:
          shared_buffers: 512MB
          max_wal_size: 2GB
          jit: false
    backup:
      schedule: 0 3 * * *
      keep: 7
      storage:
        size: 50Gi
    history:
      compactAfter: 7d
      retention: 730d
    migration:
      resources:
        requests:
          cpu: 50m
          memory: 128Mi
        limits:
          cpu: 500m
          memory: 256Mi
    pushers:
    - name: base
      contract: '0x5FbDB2315678afecb367f032d93F642f64180aa3'
      chainId: 8453
      rpcUrlSecret:
        name: base-pusher
        key: url
      walletSecret:
        name: base-pusher
        key: wallet.key
      pairs:
      - BTC-USD
      - ETH-USD
      deviation: 0.25%
      heartbeat: 1h
      thresholds:
      - pairs:
        - BTC-USD
        deviation: 0.1%
        heartbeat: 30m
      standby: 2m
      pollInterval: 5s
      maxFee: 0.5gwei
      extraEgress: []
    transport: Mixed
    access:
      mode: Private
      peers:
        bootstrap:
        - /dns4/bootstrap.partner.example/tcp/8000/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq
        admitted: []
        listeners: []
      extraEgress: []
      databaseReaders:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: monitoring
      networkPolicies: true
    api:
      trustedProxies:
      - 10.0.0.0/8
      rateLimit: 50
      maxStreams: 4096
      pythFeeds:
      - ETH-USD:10
    readReplicas:
      count: 2
    ingress:
      host: treasury.example.com
      className: nginx
      tlsSecretName: treasury-tls
      publishEvidence: false
    httpRoute:
      host: treasury.internal.example.com
      parentRefs:
      - name: internal
        namespace: gateways
    keys:
      existing:
      - node: 0
        secretName: treasury-node-0
    monitoring:
      podMonitor: true
      rules: true
      labels:
        release: prometheus
    inheritedMetadata:
      labels:
        team: treasury
      annotations:
        example.com/cost-center: '4711'
    deletionPolicy: Retain
    paused: false
  database: null
  capabilities:
    pod_monitor: true
    prometheus_rule: true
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
  StatefulSet/treasury-postgres:
    templateHash: 9b028f27bfaf2f5c
    immutableHash: 03cdc0835df4f0a6
    template:
      metadata:
        labels:
          team: treasury
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: postgres
        annotations:
          example.com/cost-center: '4711'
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
          resources: &id001
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 2Gi
          securityContext: &id002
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
          - name: shared-memory
            mountPath: /dev/shm
          startupProbe:
            exec:
              command:
              - psql
              - --username=postgres
              - --dbname=postgres
              - --no-psqlrc
              - --quiet
              - --set=ON_ERROR_STOP=1
              - --command=SET log_statement = none; SET log_min_duration_statement = -1; SET log_min_duration_sample
                = -1; SET log_transaction_sample_rate = 0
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
          args:
          - postgres
          - --jit=off
          - --max_wal_size=2GB
          - --shared_buffers=512MB
        volumes:
        - name: secret
          secret:
            secretName: treasury-postgres
            items:
            - key: roles.sql
              path: roles.sql
            defaultMode: 288
        - name: data
          persistentVolumeClaim:
            claimName: treasury-postgres
        - name: run
          emptyDir:
            sizeLimit: 16Mi
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        - name: shared-memory
          emptyDir:
            medium: Memory
            sizeLimit: 1024Mi
        affinity:
          podAntiAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: postgres
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: postgres
        serviceAccountName: treasury-postgres
        terminationGracePeriodSeconds: 120
        initContainers:
        - name: check-parameters
          image: postgres:17
          imagePullPolicy: IfNotPresent
          resources: *id001
          securityContext: *id002
          command:
          - postgres
          - -C
          - port
          - -D
          - /
          - --config_file=/dev/null
          - --jit=off
          - --max_wal_size=2GB
          - --shared_buffers=512MB
          terminationMessagePolicy: FallbackToLogsOnError
  StatefulSet/treasury-bootstrap:
    templateHash: cb491c418d13d219
    immutableHash: e6e6e60d50f31821
    template:
      metadata:
        labels:
          team: treasury
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: bootstrap
        annotations:
          example.com/cost-center: '4711'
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
          image: ghcr.io/gossip-price/node:0.9.0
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
                name: treasury-bootstrap-0
                items:
                - key: identity.key
                  path: treasury-bootstrap-0/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-1
                items:
                - key: identity.key
                  path: treasury-bootstrap-1/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-2
                items:
                - key: identity.key
                  path: treasury-bootstrap-2/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-3
                items:
                - key: identity.key
                  path: treasury-bootstrap-3/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-4
                items:
                - key: identity.key
                  path: treasury-bootstrap-4/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-5
                items:
                - key: identity.key
                  path: treasury-bootstrap-5/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-6
                items:
                - key: identity.key
                  path: treasury-bootstrap-6/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-7
                items:
                - key: identity.key
                  path: treasury-bootstrap-7/identity.key
                optional: true
            - secret:
                name: treasury-bootstrap-8
                items:
                - key: identity.key
                  path: treasury-bootstrap-8/identity.key
                optional: true
            defaultMode: 288
        - name: network
          configMap:
            name: treasury-network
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
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: bootstrap
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: bootstrap
        serviceAccountName: treasury-bootstrap
        terminationGracePeriodSeconds: 30
  Deployment/treasury-node-0:
    templateHash: fd657339e42e1ad3
    immutableHash: 114f10d89c600b33
    template:
      metadata:
        labels:
          team: treasury
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: node
          gossip-price.io/node: '0'
        annotations:
          example.com/cost-center: '4711'
          example.com/team: treasury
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
          image: ghcr.io/gossip-price/node:0.9.0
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
            value: '[{"name": "coinbase"}, {"name": "kraken"}, {"name": "in-house", "url": "https://prices.example.com/v1/{base}/{quote}",
              "path": ["data", "last"], "timePath": ["data", "time"], "timeUnit": "ms", "aliases": {"BTC":
              "XBT"}, "echoes": [{"path": ["data", "symbol"], "text": "{base}{quote}"}], "headers": {"X-Api-Key":
              {"file": "/etc/gossip-price/sources/in-house-prices/token"}}, "stream": {"url": "wss://prices.example.com/v1/stream",
              "subscribe": "{\"subscribe\": \"{base}{quote}\"}", "marketPath": ["symbol"], "market": "{base}{quote}",
              "path": ["last"]}}]'
          - name: GP_MINSOURCES
            value: '2'
          - name: GP_DERIVED
            value: '{"ETH-BTC": ["ETH-USD", "BTC-USD"]}'
          - name: GP_SOURCE_PROXY
            value: http://proxy.example.com:3128
          - name: GP_PRICE_BOUNDS
            value: '{"ETH-USD": {"bandFloor": "0.1%"}}'
          - name: GP_COMPACT_AFTER
            value: 7d
          - name: GP_RETENTION
            value: 730d
          - name: GP_EVIDENCE_MAX_SIZE
            value: '33554432'
          - name: GP_TRANSPORT
            value: py-libp2p
          - name: GP_TRUSTEDPROXIES
            value: 10.0.0.0/8
          - name: GP_RATELIMIT
            value: '50'
          - name: GP_MAXSTREAMS
            value: '4096'
          - name: GP_PYTH_FEEDS
            value: ETH-USD:10
          - name: GP_SOURCE_CAFILE
            value: /etc/gossip-price/sources/ca.crt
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
          - name: database
            mountPath: /etc/gossip-price/database
            readOnly: true
          - name: journal
            mountPath: /var/lib/gossip-price
          - name: tmp
            mountPath: /tmp
          - name: sources
            mountPath: /etc/gossip-price/sources
            readOnly: true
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
            secretName: treasury-node-0
            defaultMode: 288
        - name: network
          configMap:
            name: treasury-network
        - name: database
          secret:
            secretName: treasury-postgres
            items:
            - key: url
              path: url
            defaultMode: 288
            optional: true
        - name: journal
          persistentVolumeClaim:
            claimName: treasury-node-0
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        - name: sources
          projected:
            defaultMode: 288
            sources:
            - secret:
                name: in-house-prices
                items:
                - key: token
                  path: in-house-prices/token
                optional: true
            - configMap:
                name: company-ca
                items:
                - key: ca.crt
                  path: ca.crt
        affinity:
          podAntiAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: node
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: node
        serviceAccountName: treasury-nodes
        terminationGracePeriodSeconds: 30
        tolerations:
        - key: dedicated
          value: oracles
          effect: NoSchedule
        priorityClassName: oracles
        topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/name: gossip-price
              app.kubernetes.io/instance: treasury
              app.kubernetes.io/component: node
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        nodeSelector:
          pool: oracles
  Deployment/treasury-node-1:
    templateHash: b0ff6f1a12d103b3
    immutableHash: 8b1a4407eaad592f
  Deployment/treasury-node-2:
    templateHash: 4c0b9e6e55901e68
    immutableHash: 58346a43d4f79e38
  Deployment/treasury-node-3:
    templateHash: 47ae0ff6a6f34de3
    immutableHash: 270b2e4a3a50f415
  Deployment/treasury-node-4:
    templateHash: 5823daed6a62ef1c
    immutableHash: 0e448f4ccff98ea0
  Deployment/treasury-node-5:
    templateHash: 222ca65bf2bcbc31
    immutableHash: c5c166120d276cd0
  Deployment/treasury-node-6:
    templateHash: c017ae1736b23535
    immutableHash: d13cc654b7a92ef2
  Deployment/treasury-pusher-base:
    templateHash: c3dee8e0ff438de8
    immutableHash: b8d5a276b1accc02
    template:
      metadata:
        labels:
          team: treasury
          gossip-price.io/pusher: base
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: pusher
        annotations:
          example.com/cost-center: '4711'
          gossip-price.io/secrets-hash: f3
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
        - name: pusher
          image: ghcr.io/gossip-price/node:0.1.0
          imagePullPolicy: IfNotPresent
          args:
          - push
          - --chain-file=/etc/gossip-price/pusher/rpc-url
          - --chain-id=8453
          - --key=/etc/gossip-price/pusher/wallet.key
          - --contract=0x5FbDB2315678afecb367f032d93F642f64180aa3
          - --node=http://treasury-api-0.prices.svc:8080
          - --node=http://treasury-api-1.prices.svc:8080
          - --node=http://treasury-api-2.prices.svc:8080
          - --node=http://treasury-api-3.prices.svc:8080
          - --node=http://treasury-nodes.prices.svc:8080
          - --pair=BTC-USD
          - --pair=ETH-USD
          - --deviation=0.25%
          - --heartbeat=3600
          - --deviation=BTC-USD=0.1%
          - --heartbeat=BTC-USD=1800
          - --standby=120
          - --every=5
          - --fee-max=0.5
          - --metrics=8080
          - --log-format=json
          ports:
          - name: http
            containerPort: 8080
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
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
          - name: secrets
            mountPath: /etc/gossip-price/pusher
            readOnly: true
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
        - name: secrets
          projected:
            defaultMode: 288
            sources:
            - secret:
                name: base-pusher
                items:
                - key: url
                  path: rpc-url
            - secret:
                name: base-pusher
                items:
                - key: wallet.key
                  path: wallet.key
        affinity:
          podAntiAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: pusher
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: pusher
        serviceAccountName: treasury-pushers
        terminationGracePeriodSeconds: 30
  StatefulSet/treasury-replicas:
    templateHash: b3706d0cb45b7273
    immutableHash: 3f6df7477af55409
    template:
      metadata:
        labels:
          team: treasury
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: replica
        annotations:
          example.com/cost-center: '4711'
          gossip-price.io/secrets-hash: 5b7c0f0e39ac1c3a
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
        - name: replica
          image: ghcr.io/gossip-price/node:0.9.0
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
          - name: GP_IDENTITYKEY_FILE
            value: /etc/gossip-price/keys/$(POD_NAME)
          - name: GP_JOURNAL_FILE
            value: /var/lib/gossip-price/journal.sqlite
          - name: GP_JOURNAL_MAX_SIZE
            value: 256Mi
          - name: GP_DATABASEURL_FILE
            value: /etc/gossip-price/database/url
          - name: GP_TRUSTEDPROXIES
            value: 10.0.0.0/8
          - name: GP_RATELIMIT
            value: '50'
          - name: GP_MAXSTREAMS
            value: '4096'
          - name: GP_PYTH_FEEDS
            value: ETH-USD:10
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
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          lifecycle:
            preStop:
              exec:
                command:
                - sleep
                - '5'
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
        volumes:
        - name: keys
          secret:
            secretName: treasury-replicas
            defaultMode: 288
        - name: network
          configMap:
            name: treasury-network
        - name: database
          secret:
            secretName: treasury-postgres
            items:
            - key: reader-url
              path: url
            defaultMode: 288
            optional: true
        - name: journal
          emptyDir:
            sizeLimit: 512Mi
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
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: replica
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gossip-price
                    app.kubernetes.io/instance: treasury
                    app.kubernetes.io/component: replica
        serviceAccountName: treasury-replicas
        terminationGracePeriodSeconds: 30
  Job/treasury-migrate-e31094aa32: {}
