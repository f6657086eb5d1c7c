# A PriceNetwork that sets every section. docs/reference/configuration.md describes all fields.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: treasury
  namespace: prices
spec:
  # Once the network runs, pin its status.networkId:
  # networkId: "0x…"
  # A pair with price bounds: {name: ETH-USD, minPrice: "0.01", maxPrice: 1000000}
  pairs:
    - BTC-USD
    - ETH-BTC
    - {name: ETH-USD, band: true, bandFloor: 0.1%}
  price:
    interval: 5m
    sources:
      - name: coinbase
      - name: kraken
      - name: in-house
        url: https://prices.example.com/v1/{base}/{quote}
        path: [data, last]
        timePath: [data, time]
        timeUnit: ms
        aliases: {BTC: XBT}
        echoes:              # rejects a response for a different pair
          - {path: [data, symbol], text: "{base}{quote}"}
        headers:             # only the nodes read the Secret; `query` has the same format
          X-Api-Key: {secret: {name: in-house-prices, key: token}}
        stream:              # replaces HTTP requests when rounds are short
          url: wss://prices.example.com/v1/stream
          subscribe: '{"subscribe": "{base}{quote}"}'
          marketPath: [symbol]
          market: "{base}{quote}"
          path: [last]
        simulated: false
    minSources: 2
    derived:                 # computed from other pairs
      ETH-BTC: [ETH-USD, BTC-USD]
    weights: Equal
    streams: true
    proxy:                   # for a URL with a password, use secret {name, key} and port
      url: http://proxy.example.com:3128
    ca: {kind: ConfigMap, name: company-ca, key: ca.crt}
    maxDeviation: 1%
    maxRolloutChange: 5%     # an edit that moves a price further stops at the first member
  consensus:
    minimumSigners: 5        # the smallest quorum of 7 members that tolerates 2 faulty ones
    settle: 30s
  nodes:
    count: 7
    image: ghcr.io/gossip-price/node:0.9.0
    resources:
      requests: {cpu: 100m, memory: 192Mi}
      limits: {memory: 256Mi}
    storage:
      size: 1Gi
      storageClassName: standard
    evidenceSize: 32Mi       # for gossip-price explain; 0 turns it off
    affinity: {}             # pods of one component prefer different hosts by default
    tolerations:
      - {key: dedicated, value: oracles, effect: NoSchedule}
    priorityClassName: oracles
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
    podTemplate:             # merged into the generated pod template
      metadata:
        annotations: {example.com/team: treasury}
      spec:
        nodeSelector: {pool: oracles}
    expose:                  # makes the nodes reachable from other clusters
      type: NodePort         # or LoadBalancer, without a host
      host: prices.example.com
      annotations: {}
  memberNames:               # public labels; a change starts no epoch and restarts no node
    "0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF": Globex
  bootstrap:
    replicas: 2
    image: ghcr.io/gossip-price/node:0.9.0
    resources:
      requests: {cpu: 50m, memory: 128Mi}
    affinity: {}
    tolerations: []
    topologySpreadConstraints: []
    podTemplate: {}
  postgres:                  # exactly one of managed, external {secretName, key},
    managed:                 # cloudNativePG {clusterName}
      image: postgres:17
      resources:
        requests: {cpu: 500m, memory: 1Gi}
        limits: {memory: 2Gi}
      storage:
        size: 20Gi
        storageClassName: fast
      parameters:
        shared_buffers: 512MB
        max_wal_size: 2GB
        jit: off
  backup:                    # dumps of a managed database
    schedule: "0 3 * * *"
    keep: 7
    storage: {size: 50Gi}
  history:                   # for any kind of database; both are off by default
    compactAfter: 7d         # older prices move to compact storage and stay verifiable
    retention: 730d          # older prices are permanently deleted
  migration:                 # schema migration Job; inherits the scheduling settings of nodes
    resources:
      requests: {cpu: 50m, memory: 128Mi}
      limits: {cpu: 500m, memory: 256Mi}
  pushers:                   # each also accepts image and the pod settings of migration
    - name: base
      contract: "0x5FbDB2315678afecb367f032d93F642f64180aa3"
      chainId: 8453
      rpcUrlSecret: {name: base-pusher, key: url}
      walletSecret: {name: base-pusher, key: wallet.key}
      pairs: [BTC-USD, ETH-USD]
      deviation: 0.25%
      heartbeat: 1h
      thresholds:            # for the pairs that need other values
        - {pairs: [BTC-USD], deviation: 0.1%, heartbeat: 30m}
      standby: 2m            # a backup: pays only if another pusher has not done so by then
      pollInterval: 5s
      maxFee: 0.5gwei
      extraEgress: []
  transport: Mixed           # Builtin (the default), PyLibp2p, or py-libp2p on every other node
  access:
    mode: Private
    peers:
      bootstrap:
        - /dns4/bootstrap.partner.example/tcp/8000/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq
      admitted: []
      listeners: []
    extraEgress: []          # additional NetworkPolicy egress rules
    databaseReaders:
      - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
    networkPolicies: true
  api:                       # on nodes and read replicas
    trustedProxies: [10.0.0.0/8]
    rateLimit: 50
    maxStreams: 4096
    pythFeeds: ["ETH-USD:10"]  # serves ETH-USD to Pyth clients with 10 decimals
  readReplicas:              # serve the ingress and httpRoute; pod settings as in bootstrap
    count: 2
  ingress:                   # publishes the API and dashboard, as does httpRoute
    host: treasury.example.com
    className: nginx
    tlsSecretName: treasury-tls
    publishEvidence: false   # true publishes the sources' quotes; not with readReplicas
  httpRoute:
    host: treasury.internal.example.com
    parentRefs:
      - {name: internal, namespace: gateways}
  keys:
    existing:
      - node: 0              # add signer and address for a keystore, AWS KMS or Web3Signer
        secretName: treasury-node-0
  monitoring:
    podMonitor: true
    rules: true
    labels: {release: prometheus}
  inheritedMetadata:         # for every generated object, including pods
    labels: {team: treasury}
    annotations: {example.com/cost-center: "4711"}
  deletionPolicy: Retain
  paused: false
