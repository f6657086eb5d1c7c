apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    gossip-price.io/peer-id: 16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMQo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlOQo=
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMgo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlYQo=
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMwo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlYgo=
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-3
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718'
    gossip-price.io/peer-id: 16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwNAo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlYwo=
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-bootstrap-0
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/peer-id: 16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDdkMQo=
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
data:
  url: cG9zdGdyZXNxbDovL3ByaWNlc193cml0ZXI6cCUyRndAZXRoLXVzZC1wb3N0Z3Jlcy5wcmljZXMuc3ZjOjU0MzIvcHJpY2Vz
  owner-url: cG9zdGdyZXNxbDovL3ByaWNlc19vd25lcjpwJTJGd0BldGgtdXNkLXBvc3RncmVzLnByaWNlcy5zdmM6NTQzMi9wcmljZXM=
  reader-url: cG9zdGdyZXNxbDovL3ByaWNlc19yZWFkZXI6cCUyRndAZXRoLXVzZC1wb3N0Z3Jlcy5wcmljZXMuc3ZjOjU0MzIvcHJpY2Vz
  roles.sql: XHNldCBvd25lciAncC93Jwpcc2V0IHdyaXRlciAncC93Jwpcc2V0IHJlYWRlciAncC93JwotLSBDcmVhdGUgdGhlIHByaWNlcyBkYXRhYmFzZSBhbmQgaXRzIHJvbGVzOiBwcmljZXNfb3duZXIgaXMgZm9yIG1pZ3JhdGlvbnMgKGdvc3NpcC1wcmljZSBtaWdyYXRlKSwKLS0gcHJpY2VzX3dyaXRlciBpcyBmb3Igbm9kZXMsIGFuZCBwcmljZXNfcmVhZGVyIGlzIGZvciB1c2VycywgZGFzaGJvYXJkcyBhbmQgZ29zc2lwLXByaWNlIHZlcmlmeS4KLS0gUnVuIGl0IGFzIGFuIGFkbWluaXN0cmF0b3Igd2l0aCBwc3FsIDEzIG9yIG5ld2VyLiBSdW5uaW5nIGl0IGFnYWluIHVwZGF0ZXMgdGhlIHBhc3N3b3Jkcy4KLS0gVGhleSBjb21lIGZyb20gdGhlIGVudmlyb25tZW50IHZhcmlhYmxlcyBiZWxvdyBvciwgd2l0aG91dCBhIFBPU0lYIHNoZWxsLCBmcm9tIHRoZSBwc3FsIHZhcmlhYmxlcwotLSBvd25lciwgd3JpdGVyIGFuZCByZWFkZXIuClxzZXQgT05fRVJST1JfU1RPUCBvbgpcaWYgOns/b3duZXJ9ClxlbHNlCiAgXHNldCBvd25lciBgcHJpbnRmICVzICIkUFJJQ0VTX09XTkVSX1BBU1NXT1JEImAKICBcc2V0IHdyaXRlciBgcHJpbnRmICVzICIkUFJJQ0VTX1dSSVRFUl9QQVNTV09SRCJgCiAgXHNldCByZWFkZXIgYHByaW50ZiAlcyAiJFBSSUNFU19SRUFERVJfUEFTU1dPUkQiYApcZW5kaWYKU0VMRUNUICcnIElOICg6J293bmVyJywgOid3cml0ZXInLCA6J3JlYWRlcicpIEFTIGxhY2tzX3Bhc3N3b3JkIFxnc2V0ClxpZiA6bGFja3NfcGFzc3dvcmQKICBETyAkJCBCRUdJTgogICAgUkFJU0UgJ3NldCBQUklDRVNfT1dORVJfUEFTU1dPUkQsIFBSSUNFU19XUklURVJfUEFTU1dPUkQgYW5kIFBSSUNFU19SRUFERVJfUEFTU1dPUkQnOwogIEVORCAkJDsKXGVuZGlmClNFTEVDVCAnQ1JFQVRFIFJPTEUgJyB8fCBuYW1lCkZST00gdW5uZXN0KEFSUkFZWydwcmljZXNfb3duZXInLCAncHJpY2VzX3dyaXRlcicsICdwcmljZXNfcmVhZGVyJ10pIEFTIG5hbWUKV0hFUkUgdG9fcmVncm9sZShuYW1lKSBJUyBOVUxMIFxnZXhlYwpBTFRFUiBST0xFIHByaWNlc19vd25lciBMT0dJTiBQQVNTV09SRCA6J293bmVyJzsKQUxURVIgUk9MRSBwcmljZXNfd3JpdGVyIExPR0lOIFBBU1NXT1JEIDond3JpdGVyJzsKQUxURVIgUk9MRSBwcmljZXNfcmVhZGVyIExPR0lOIFBBU1NXT1JEIDoncmVhZGVyJzsKR1JBTlQgcHJpY2VzX293bmVyIFRPIENVUlJFTlRfVVNFUjsKU0VMRUNUICdDUkVBVEUgREFUQUJBU0UgcHJpY2VzIE9XTkVSIHByaWNlc19vd25lcicKV0hFUkUgTk9UIEVYSVNUUyAoU0VMRUNUIEZST00gcGdfZGF0YWJhc2UgV0hFUkUgZGF0bmFtZSA9ICdwcmljZXMnKSBcZ2V4ZWMKXGNvbm5lY3QgcHJpY2VzCi0tIFBvc3RncmVTUUwgMTMgYW5kIDE0IGxldCBldmVyeSByb2xlIGNyZWF0ZSB0YWJsZXMgYnkgZGVmYXVsdC4KUkVWT0tFIENSRUFURSBPTiBTQ0hFTUEgcHVibGljIEZST00gUFVCTElDOwpHUkFOVCBDUkVBVEUgT04gU0NIRU1BIHB1YmxpYyBUTyBwcmljZXNfb3duZXI7ClNFTEVDVCBoYXNfc2NoZW1hX3ByaXZpbGVnZSgncHVibGljJywgJ3B1YmxpYycsICdDUkVBVEUnKSBBUyBpc19vcGVuIFxnc2V0ClxpZiA6aXNfb3BlbgogIFx3YXJuICd3YXJuaW5nOiBldmVyeSByb2xlIGNhbiBjcmVhdGUgdGFibGVzIGluIHByaWNlczsgYXMgdGhlIG93bmVyIG9mIGl0cyBzY2hlbWEgcHVibGljLCBydW4nCiAgXHdhcm4gJ0dSQU5UIENSRUFURSBPTiBTQ0hFTUEgcHVibGljIFRPIHByaWNlc19vd25lcjsgUkVWT0tFIENSRUFURSBPTiBTQ0hFTUEgcHVibGljIEZST00gUFVCTElDOycKXGVuZGlmCg==
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: eth-usd-allow-nothing
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: eth-usd-allow-dns
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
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
  name: eth-usd-allow-p2p
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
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
  - from: &id001
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: eth-usd
        matchExpressions:
        - key: app.kubernetes.io/component
          operator: In
          values:
          - node
          - bootstrap
    ports: &id002
    - port: 8000
      protocol: TCP
  egress:
  - to: *id001
    ports: *id002
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: eth-usd-allow-sources
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: node
  policyTypes:
  - Egress
  egress:
  - ports:
    - port: 443
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: eth-usd-allow-http
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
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
  name: eth-usd-allow-clients
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: postgres
  policyTypes:
  - Ingress
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: eth-usd
        matchExpressions:
        - key: app.kubernetes.io/component
          operator: In
          values:
          - node
          - migration
          - backup
    ports:
    - port: 5432
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: eth-usd-allow-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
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
    - port: 5432
      protocol: TCP
    to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: eth-usd
          app.kubernetes.io/component: postgres
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: eth-usd-nodes
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: eth-usd-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    gossip-price.io/peer-id: 16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-node-3
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    gossip-price.io/address: '0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718'
    gossip-price.io/peer-id: 16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-bootstrap-0
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/peer-id: 16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: eth-usd-epochs
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
data:
  network.json: "{\n \"epochs\": [\n  {\n   \"protocol\": 1,\n   \"networkId\": \"0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\"\
    ,\n   \"epoch\": 1,\n   \"previous\": \"0x0000000000000000000000000000000000000000000000000000000000000000\"\
    ,\n   \"start\": 1800000000,\n   \"interval\": 600,\n   \"minimumSigners\": 3,\n   \"faulty\": 1,\n\
    \   \"fallbackDelay\": 10,\n   \"skew\": 30,\n   \"settle\": 30,\n   \"settleCap\": 90,\n   \"maxDeviation\"\
    : 100,\n   \"pairs\": [\n    \"ETH-USD\"\n   ],\n   \"members\": [\n    {\n     \"address\": \"0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718\"\
    ,\n     \"peerId\": \"16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6\"\n    },\n    {\n   \
    \  \"address\": \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\",\n     \"peerId\": \"16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r\"\
    \n    },\n    {\n     \"address\": \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\",\n     \"peerId\"\
    : \"16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u\"\n    },\n    {\n     \"address\": \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\"\
    ,\n     \"peerId\": \"16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh\"\n    }\n   ]\n  }\n\
    \ ],\n \"peers\": {\n  \"bootstrap\": [\n   \"/dns/eth-usd-bootstrap-0.eth-usd-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm\"\
    \n  ],\n  \"admitted\": [],\n  \"listeners\": [],\n  \"announced\": []\n }\n}\n"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: eth-usd-network
  namespace: prices
  labels:
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
data:
  network.json: "{\n \"epochs\": [\n  {\n   \"protocol\": 1,\n   \"networkId\": \"0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\"\
    ,\n   \"epoch\": 1,\n   \"previous\": \"0x0000000000000000000000000000000000000000000000000000000000000000\"\
    ,\n   \"start\": 1800000000,\n   \"interval\": 600,\n   \"minimumSigners\": 3,\n   \"faulty\": 1,\n\
    \   \"fallbackDelay\": 10,\n   \"skew\": 30,\n   \"settle\": 30,\n   \"settleCap\": 90,\n   \"maxDeviation\"\
    : 100,\n   \"pairs\": [\n    \"ETH-USD\"\n   ],\n   \"members\": [\n    {\n     \"address\": \"0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718\"\
    ,\n     \"peerId\": \"16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6\"\n    },\n    {\n   \
    \  \"address\": \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\",\n     \"peerId\": \"16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r\"\
    \n    },\n    {\n     \"address\": \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\",\n     \"peerId\"\
    : \"16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u\"\n    },\n    {\n     \"address\": \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\"\
    ,\n     \"peerId\": \"16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh\"\n    }\n   ]\n  }\n\
    \ ],\n \"peers\": {\n  \"bootstrap\": [\n   \"/dns/eth-usd-bootstrap-0.eth-usd-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm\"\
    \n  ],\n  \"admitted\": [],\n  \"listeners\": [],\n  \"announced\": []\n }\n}\n"
  member-names.json: "{\n  \"0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718\": \"eth-usd-node-3\",\n  \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\"\
    : \"eth-usd-node-1\",\n  \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\": \"eth-usd-node-2\",\n  \"\
    0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\": \"eth-usd-node-0\"\n}\n"
  controls.json: '{}'
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: eth-usd-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: eth-usd-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: eth-usd-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 10Gi
---
apiVersion: v1
kind: Service
metadata:
  name: eth-usd-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/component: postgres
  ports:
  - name: postgres
    port: 5432
    targetPort: postgres
    protocol: TCP
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: eth-usd-postgres
  namespace: prices
  labels:
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    gossip-price.io/template-hash: 586ded84ad3ba78e
spec:
  replicas: 1
  revisionHistoryLimit: 2
  serviceName: eth-usd-postgres
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: postgres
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
---
apiVersion: v1
kind: Service
metadata:
  name: eth-usd-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: eth-usd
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
  name: eth-usd-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: bootstrap
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: eth-usd-bootstrap
  namespace: prices
  labels:
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    gossip-price.io/template-hash: db462fe4d9513089
spec:
  replicas: 1
  revisionHistoryLimit: 2
  serviceName: eth-usd-bootstrap
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: bootstrap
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
---
apiVersion: v1
kind: Service
metadata:
  name: eth-usd-nodes
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: eth-usd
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
  name: eth-usd-nodes
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: node
    matchExpressions:
    - key: gossip-price.io/node
      operator: In
      values:
      - '0'
      - '1'
      - '2'
      - '3'
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: eth-usd-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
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
  name: eth-usd-node-0
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    gossip-price.io/peer-id: 16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh
    gossip-price.io/template-hash: 875f6c00651519ef
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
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
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: node
      gossip-price.io/node: '0'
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: eth-usd-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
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
  name: eth-usd-node-1
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
    gossip-price.io/template-hash: 946501fb802644ca
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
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
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: node
      gossip-price.io/node: '1'
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: eth-usd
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
          secretName: eth-usd-node-1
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
          claimName: eth-usd-node-1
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: eth-usd-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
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
  name: eth-usd-node-2
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
    gossip-price.io/template-hash: 4c2c63570ada2599
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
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
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: node
      gossip-price.io/node: '2'
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: eth-usd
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
          secretName: eth-usd-node-2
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
          claimName: eth-usd-node-2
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: eth-usd-node-3
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    gossip-price.io/address: '0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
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
  name: eth-usd-node-3
  namespace: prices
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    gossip-price.io/address: '0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718'
    gossip-price.io/peer-id: 16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6
    gossip-price.io/template-hash: 2c22393293e1e3ef
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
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
      app.kubernetes.io/instance: eth-usd
      app.kubernetes.io/component: node
      gossip-price.io/node: '3'
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: eth-usd
        app.kubernetes.io/component: node
        gossip-price.io/node: '3'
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
          secretName: eth-usd-node-3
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
          claimName: eth-usd-node-3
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
---
apiVersion: batch/v1
kind: Job
metadata:
  name: eth-usd-migrate-0891a8feb6
  namespace: prices
  labels:
    app.kubernetes.io/component: migration
    app.kubernetes.io/instance: eth-usd
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: eth-usd
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
spec:
  backoffLimit: 2147483647
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: eth-usd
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
          secretName: eth-usd-postgres
          items:
          - key: owner-url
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
                  app.kubernetes.io/instance: eth-usd
                  app.kubernetes.io/component: migration
          - weight: 50
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: gossip-price
                  app.kubernetes.io/instance: eth-usd
                  app.kubernetes.io/component: migration
      serviceAccountName: eth-usd-nodes
      restartPolicy: OnFailure
