# A PriceNetwork with every field set, to copy from. docs/configuration.md explains each.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: treasury
  namespace: prices
spec:
  pairs: [BTC-USD, ETH-BTC, ETH-USD]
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
        echoes:              # an answer about something else is refused
          - {path: [data, symbol], text: "{base}{quote}"}
        headers:             # the nodes read the Secret, and no one else; query: likewise
          X-Api-Key: {secret: {name: in-house-prices, key: token}}
        stream:              # in short rounds it spares the request
          url: wss://prices.example.com/v1/stream
          subscribe: '{"subscribe": "{base}{quote}"}'
          marketPath: [symbol]
          market: "{base}{quote}"
          path: [last]
        simulated: false
    minSources: 2
    derived:                 # made of other prices
      ETH-BTC: [ETH-USD, BTC-USD]
    weights: Equal
    streams: true
    proxy:                   # or secret {name, key} and port, where it has a password
      url: http://proxy.example.com:3128
    ca: {kind: ConfigMap, name: company-ca, key: ca.crt}
    maxDeviation: 1%
  consensus:
    minimumSigners: 5        # of 7: twice 5 exceeds 7 + 2 that may lie
    settle: 30s
  nodes:
    count: 7
    image: ghcr.io/gossip-price/node:0.1.0
    resources:
      requests: {cpu: 100m, memory: 192Mi}
      limits: {memory: 256Mi}
    storage:
      size: 1Gi
      storageClassName: standard
    affinity: {}             # pods of one kind keep apart from each other by themselves
    tolerations:
      - {key: dedicated, value: oracles, effect: NoSchedule}
    priorityClassName: oracles
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
    podTemplate:             # laid over the pod: whatever else a pod may have
      metadata:
        annotations: {example.com/team: treasury}
      spec:
        nodeSelector: {pool: oracles}
    expose:                  # to members in other clusters
      type: NodePort         # or LoadBalancer, without a host
      host: prices.example.com
      annotations: {}
  bootstrap:
    replicas: 2
    image: ghcr.io/gossip-price/node:0.1.0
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
  migration:                 # the pod that makes the tables; it runs where nodes may
    resources:
      requests: {cpu: 50m, memory: 128Mi}
      limits: {cpu: 500m, memory: 256Mi}
  access:
    mode: Private
    peers:
      bootstrap:
        - /dns4/bootstrap.partner.example/tcp/8000/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq
      admitted: []
      listeners: []
    extraEgress: []          # rules of a NetworkPolicy: what else nodes must reach
  keys:
    existing:
      - node: 0
        secretName: treasury-node-0
  monitoring:
    podMonitor: true
    rules: true
    labels: {release: prometheus}
  deletionPolicy: Retain
  paused: false
