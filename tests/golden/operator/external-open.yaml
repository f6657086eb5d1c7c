apiVersion: v1
kind: Secret
metadata:
  name: open-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    gossip-price.io/peer-id: 16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMQo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlOQo=
---
apiVersion: v1
kind: Secret
metadata:
  name: open-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMgo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlYQo=
---
apiVersion: v1
kind: Secret
metadata:
  name: open-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMwo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlYgo=
---
apiVersion: v1
kind: Secret
metadata:
  name: open-bootstrap-0
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/peer-id: 16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
type: Opaque
immutable: true
data:
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDdkMQo=
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: open-allow-nothing
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: open-allow-dns
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
  policyTypes:
  - Egress
  egress:
  - ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
    - port: 5353
      protocol: UDP
    - port: 5353
      protocol: TCP
  - to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: kube-system
      podSelector:
        matchLabels:
          k8s-app: kube-dns
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: open-allow-p2p
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
    matchExpressions:
    - key: app.kubernetes.io/component
      operator: In
      values:
      - node
      - bootstrap
  policyTypes:
  - Ingress
  - Egress
  ingress:
  - ports: &id001
    - port: 8000
      protocol: TCP
  egress:
  - to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: open
        matchExpressions:
        - key: app.kubernetes.io/component
          operator: In
          values:
          - node
          - bootstrap
    ports: *id001
  - ports:
    - port: 8000
      protocol: TCP
    - port: 9001
      protocol: TCP
    - port: 30000
      endPort: 32767
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: open-allow-sources
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
      app.kubernetes.io/component: node
  policyTypes:
  - Egress
  egress:
  - ports:
    - port: 9000
      protocol: TCP
  - to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: local
    ports:
    - port: 1
      protocol: TCP
      endPort: 5431
    - port: 5433
      protocol: TCP
      endPort: 6431
    - port: 6433
      protocol: TCP
      endPort: 65535
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: open-allow-http
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
    matchExpressions:
    - key: app.kubernetes.io/component
      operator: In
      values:
      - node
      - bootstrap
  policyTypes:
  - Ingress
  ingress:
  - from:
    - namespaceSelector: {}
    ports:
    - port: 8080
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: open-allow-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
    matchExpressions:
    - key: app.kubernetes.io/component
      operator: In
      values:
      - node
      - migration
      - backup
  policyTypes:
  - Egress
  egress:
  - ports:
    - port: 6432
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: open-allow-extra
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
    matchExpressions:
    - key: app.kubernetes.io/component
      operator: In
      values:
      - node
      - migration
      - backup
  policyTypes:
  - Egress
  egress:
  - to:
    - ipBlock:
        cidr: 192.0.2.0/24
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: open-nodes
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: open-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: open-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    gossip-price.io/peer-id: 16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
---
apiVersion: v1
kind: Secret
metadata:
  name: open-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
---
apiVersion: v1
kind: Secret
metadata:
  name: open-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
---
apiVersion: v1
kind: Secret
metadata:
  name: open-bootstrap-0
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/peer-id: 16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: open-epochs
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
data:
  network.json: "{\n \"epochs\": [\n  {\n   \"protocol\": 1,\n   \"networkId\": \"0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\"\
    ,\n   \"epoch\": 1,\n   \"previous\": \"0x0000000000000000000000000000000000000000000000000000000000000000\"\
    ,\n   \"start\": 1800000000,\n   \"interval\": 600,\n   \"minimumSigners\": 3,\n   \"faulty\": 0,\n\
    \   \"fallbackDelay\": 10,\n   \"skew\": 30,\n   \"settle\": 30,\n   \"settleCap\": 90,\n   \"maxDeviation\"\
    : 100,\n   \"pairs\": [\n    \"ETH-USD\"\n   ],\n   \"members\": [\n    {\n     \"address\": \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\"\
    ,\n     \"peerId\": \"16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r\"\n    },\n    {\n   \
    \  \"address\": \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\",\n     \"peerId\": \"16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u\"\
    \n    },\n    {\n     \"address\": \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\",\n     \"peerId\"\
    : \"16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh\"\n    }\n   ]\n  }\n ],\n \"peers\": {\n\
    \  \"bootstrap\": [\n   \"/dns/open-bootstrap-0.open-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm\"\
    ,\n   \"/dns4/b.partner.example/tcp/9001/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq\"\
    \n  ],\n  \"admitted\": [],\n  \"listeners\": [],\n  \"announced\": []\n }\n}\n"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: open-network
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
data:
  network.json: "{\n \"epochs\": [\n  {\n   \"protocol\": 1,\n   \"networkId\": \"0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\"\
    ,\n   \"epoch\": 1,\n   \"previous\": \"0x0000000000000000000000000000000000000000000000000000000000000000\"\
    ,\n   \"start\": 1800000000,\n   \"interval\": 600,\n   \"minimumSigners\": 3,\n   \"faulty\": 0,\n\
    \   \"fallbackDelay\": 10,\n   \"skew\": 30,\n   \"settle\": 30,\n   \"settleCap\": 90,\n   \"maxDeviation\"\
    : 100,\n   \"pairs\": [\n    \"ETH-USD\"\n   ],\n   \"members\": [\n    {\n     \"address\": \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\"\
    ,\n     \"peerId\": \"16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r\"\n    },\n    {\n   \
    \  \"address\": \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\",\n     \"peerId\": \"16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u\"\
    \n    },\n    {\n     \"address\": \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\",\n     \"peerId\"\
    : \"16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh\"\n    }\n   ]\n  }\n ],\n \"peers\": {\n\
    \  \"bootstrap\": [\n   \"/dns/open-bootstrap-0.open-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm\"\
    ,\n   \"/dns4/b.partner.example/tcp/9001/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq\"\
    \n  ],\n  \"admitted\": [],\n  \"listeners\": [],\n  \"announced\": []\n }\n}\n"
  member-names.json: "{\n  \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\": \"open-node-1\",\n  \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\"\
    : \"open-node-2\",\n  \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\": \"open-node-0\"\n}\n"
  controls.json: '{}'
---
apiVersion: v1
kind: Service
metadata:
  name: open-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: open
    app.kubernetes.io/component: bootstrap
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: open-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
      app.kubernetes.io/component: bootstrap
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: open-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    gossip-price.io/template-hash: d1e62c1e6d4296c1
spec:
  replicas: 1
  revisionHistoryLimit: 2
  serviceName: open-bootstrap
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
      app.kubernetes.io/component: bootstrap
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
---
apiVersion: v1
kind: Service
metadata:
  name: open-nodes
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: open
    app.kubernetes.io/component: node
  ports:
  - name: http
    port: 8080
    targetPort: http
    protocol: TCP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: open-nodes
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
      app.kubernetes.io/component: node
    matchExpressions:
    - key: gossip-price.io/node
      operator: In
      values:
      - '0'
      - '1'
      - '2'
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: open-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: open-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    gossip-price.io/peer-id: 16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh
    gossip-price.io/template-hash: ac9a4cc84d8f9778
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  replicas: 1
  revisionHistoryLimit: 2
  progressDeadlineSeconds: 600
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
      app.kubernetes.io/component: node
      gossip-price.io/node: '0'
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: open-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: open-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
    gossip-price.io/template-hash: 5f54202549779f96
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  replicas: 1
  revisionHistoryLimit: 2
  progressDeadlineSeconds: 600
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
      app.kubernetes.io/component: node
      gossip-price.io/node: '1'
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: open
        app.kubernetes.io/component: node
        gossip-price.io/node: '1'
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
          secretName: open-node-1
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
          claimName: open-node-1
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: open-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: open-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
    gossip-price.io/template-hash: c01517620226bd13
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  replicas: 1
  revisionHistoryLimit: 2
  progressDeadlineSeconds: 600
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: open
      app.kubernetes.io/component: node
      gossip-price.io/node: '2'
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: open
        app.kubernetes.io/component: node
        gossip-price.io/node: '2'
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
          secretName: open-node-2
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
          claimName: open-node-2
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
---
apiVersion: batch/v1
kind: Job
metadata:
  name: open-migrate-2f7f695bc3
  namespace: prices
  labels:
    app.kubernetes.io/component: migration
    app.kubernetes.io/instance: open
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: open
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  backoffLimit: 2147483647
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: open
        app.kubernetes.io/component: migration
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
      - name: migrate
        image: ghcr.io/gossip-price/node:0.1.0
        imagePullPolicy: IfNotPresent
        args:
        - migrate
        env:
        - name: GP_DATABASEURL_FILE
          value: /etc/gossip-price/database/url
        resources:
          requests:
            cpu: 50m
            memory: 128Mi
          limits:
            memory: 256Mi
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - name: database
          mountPath: /etc/gossip-price/database
          readOnly: true
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: database
        secret:
          secretName: warehouse
          items:
          - key: dsn
            path: url
          defaultMode: 288
          optional: true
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
                  app.kubernetes.io/component: migration
          - weight: 50
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: gossip-price
                  app.kubernetes.io/instance: open
                  app.kubernetes.io/component: migration
      serviceAccountName: open-nodes
      restartPolicy: OnFailure
