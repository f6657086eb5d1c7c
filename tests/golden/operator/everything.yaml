apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    example.com/cost-center: '4711'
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
  name: treasury-node-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    example.com/cost-center: '4711'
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
  name: treasury-node-2
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    example.com/cost-center: '4711'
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
  name: treasury-node-3
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    example.com/cost-center: '4711'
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
  name: treasury-node-4
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '4'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0xe1AB8145F7E55DC933d51a18c793F901A3A0b276'
    gossip-price.io/peer-id: 16Uiu2HAmF12uxNpNBdtN2uJvPeJZgHW18E4Tew6gwe4TbiNs9qrX
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwNQo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlZAo=
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-5
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '5'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0xE57bFE9F44b819898F47BF37E5AF72a0783e1141'
    gossip-price.io/peer-id: 16Uiu2HAmGF1x68GbceerWUgffnCgsh1o16cdcY1sB67WayCk15iv
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwNgo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlZQo=
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-6
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '6'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/address: '0xd41c057fd1c78805AAC12B0A94a405c0461A6FBb'
    gossip-price.io/peer-id: 16Uiu2HAmKGzte5vQ6iE6Y9B69DPNzRSLMXUCuxBcppDHcR2z1cfe
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  signing.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwNwo=
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDNlZgo=
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-bootstrap-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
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
  name: treasury-bootstrap-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    gossip-price.io/peer-id: 16Uiu2HAm5yYWL7ZPX4duDTmaic39iScYBfmnt23PjUR7i6P1y3vE
    gossip-price.io/created-for: 7e0c2f4e-0000-4000-8000-000000000001
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
immutable: true
data:
  identity.key: MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDdkMgo=
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-postgres
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
type: Opaque
data:
  url: cG9zdGdyZXNxbDovL3ByaWNlc193cml0ZXI6cCUyRndAdHJlYXN1cnktcG9zdGdyZXMucHJpY2VzLnN2Yzo1NDMyL3ByaWNlcw==
  owner-url: cG9zdGdyZXNxbDovL3ByaWNlc19vd25lcjpwJTJGd0B0cmVhc3VyeS1wb3N0Z3Jlcy5wcmljZXMuc3ZjOjU0MzIvcHJpY2Vz
  reader-url: cG9zdGdyZXNxbDovL3ByaWNlc19yZWFkZXI6cCUyRndAdHJlYXN1cnktcG9zdGdyZXMucHJpY2VzLnN2Yzo1NDMyL3ByaWNlcw==
  roles.sql: XHNldCBvd25lciAncC93Jwpcc2V0IHdyaXRlciAncC93Jwpcc2V0IHJlYWRlciAncC93JwotLSBDcmVhdGUgdGhlIHByaWNlcyBkYXRhYmFzZSBhbmQgaXRzIHJvbGVzOiBwcmljZXNfb3duZXIgaXMgZm9yIG1pZ3JhdGlvbnMgKGdvc3NpcC1wcmljZSBtaWdyYXRlKSwKLS0gcHJpY2VzX3dyaXRlciBpcyBmb3Igbm9kZXMsIGFuZCBwcmljZXNfcmVhZGVyIGlzIGZvciB1c2VycywgZGFzaGJvYXJkcyBhbmQgZ29zc2lwLXByaWNlIHZlcmlmeS4KLS0gUnVuIGl0IGFzIGFuIGFkbWluaXN0cmF0b3Igd2l0aCBwc3FsIDEzIG9yIG5ld2VyLiBSdW5uaW5nIGl0IGFnYWluIHVwZGF0ZXMgdGhlIHBhc3N3b3Jkcy4KLS0gVGhleSBjb21lIGZyb20gdGhlIGVudmlyb25tZW50IHZhcmlhYmxlcyBiZWxvdyBvciwgd2l0aG91dCBhIFBPU0lYIHNoZWxsLCBmcm9tIHRoZSBwc3FsIHZhcmlhYmxlcwotLSBvd25lciwgd3JpdGVyIGFuZCByZWFkZXIuClxzZXQgT05fRVJST1JfU1RPUCBvbgpcaWYgOns/b3duZXJ9ClxlbHNlCiAgXHNldCBvd25lciBgcHJpbnRmICVzICIkUFJJQ0VTX09XTkVSX1BBU1NXT1JEImAKICBcc2V0IHdyaXRlciBgcHJpbnRmICVzICIkUFJJQ0VTX1dSSVRFUl9QQVNTV09SRCJgCiAgXHNldCByZWFkZXIgYHByaW50ZiAlcyAiJFBSSUNFU19SRUFERVJfUEFTU1dPUkQiYApcZW5kaWYKU0VMRUNUICcnIElOICg6J293bmVyJywgOid3cml0ZXInLCA6J3JlYWRlcicpIEFTIGxhY2tzX3Bhc3N3b3JkIFxnc2V0ClxpZiA6bGFja3NfcGFzc3dvcmQKICBETyAkJCBCRUdJTgogICAgUkFJU0UgJ3NldCBQUklDRVNfT1dORVJfUEFTU1dPUkQsIFBSSUNFU19XUklURVJfUEFTU1dPUkQgYW5kIFBSSUNFU19SRUFERVJfUEFTU1dPUkQnOwogIEVORCAkJDsKXGVuZGlmClNFTEVDVCAnQ1JFQVRFIFJPTEUgJyB8fCBuYW1lCkZST00gdW5uZXN0KEFSUkFZWydwcmljZXNfb3duZXInLCAncHJpY2VzX3dyaXRlcicsICdwcmljZXNfcmVhZGVyJ10pIEFTIG5hbWUKV0hFUkUgdG9fcmVncm9sZShuYW1lKSBJUyBOVUxMIFxnZXhlYwpBTFRFUiBST0xFIHByaWNlc19vd25lciBMT0dJTiBQQVNTV09SRCA6J293bmVyJzsKQUxURVIgUk9MRSBwcmljZXNfd3JpdGVyIExPR0lOIFBBU1NXT1JEIDond3JpdGVyJzsKQUxURVIgUk9MRSBwcmljZXNfcmVhZGVyIExPR0lOIFBBU1NXT1JEIDoncmVhZGVyJzsKR1JBTlQgcHJpY2VzX293bmVyIFRPIENVUlJFTlRfVVNFUjsKU0VMRUNUICdDUkVBVEUgREFUQUJBU0UgcHJpY2VzIE9XTkVSIHByaWNlc19vd25lcicKV0hFUkUgTk9UIEVYSVNUUyAoU0VMRUNUIEZST00gcGdfZGF0YWJhc2UgV0hFUkUgZGF0bmFtZSA9ICdwcmljZXMnKSBcZ2V4ZWMKXGNvbm5lY3QgcHJpY2VzCi0tIFBvc3RncmVTUUwgMTMgYW5kIDE0IGxldCBldmVyeSByb2xlIGNyZWF0ZSB0YWJsZXMgYnkgZGVmYXVsdC4KUkVWT0tFIENSRUFURSBPTiBTQ0hFTUEgcHVibGljIEZST00gUFVCTElDOwpHUkFOVCBDUkVBVEUgT04gU0NIRU1BIHB1YmxpYyBUTyBwcmljZXNfb3duZXI7ClNFTEVDVCBoYXNfc2NoZW1hX3ByaXZpbGVnZSgncHVibGljJywgJ3B1YmxpYycsICdDUkVBVEUnKSBBUyBpc19vcGVuIFxnc2V0ClxpZiA6aXNfb3BlbgogIFx3YXJuICd3YXJuaW5nOiBldmVyeSByb2xlIGNhbiBjcmVhdGUgdGFibGVzIGluIHByaWNlczsgYXMgdGhlIG93bmVyIG9mIGl0cyBzY2hlbWEgcHVibGljLCBydW4nCiAgXHdhcm4gJ0dSQU5UIENSRUFURSBPTiBTQ0hFTUEgcHVibGljIFRPIHByaWNlc19vd25lcjsgUkVWT0tFIENSRUFURSBPTiBTQ0hFTUEgcHVibGljIEZST00gUFVCTElDOycKXGVuZGlmCg==
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-nothing
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-dns
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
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
  name: treasury-allow-p2p
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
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
          app.kubernetes.io/instance: treasury
        matchExpressions:
        - key: app.kubernetes.io/component
          operator: In
          values:
          - node
          - bootstrap
          - replica
    ports: *id001
  - ports:
    - port: 8000
      protocol: TCP
    - port: 30000
      endPort: 32767
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-sources
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
  policyTypes:
  - Egress
  egress:
  - ports:
    - port: 3128
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-http
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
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
  name: treasury-allow-route
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: replica
  policyTypes:
  - Ingress
  ingress:
  - ports:
    - port: 8080
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-clients
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: postgres
  policyTypes:
  - Ingress
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
        matchExpressions:
        - key: app.kubernetes.io/component
          operator: In
          values:
          - node
          - migration
          - backup
          - replica
    ports:
    - port: 5432
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-readers
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: postgres
  policyTypes:
  - Ingress
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
    ports:
    - port: 5432
      protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-postgres
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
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
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: postgres
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: treasury-nodes
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: treasury-bootstrap
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-2
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-3
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718'
    gossip-price.io/peer-id: 16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-4
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '4'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xe1AB8145F7E55DC933d51a18c793F901A3A0b276'
    gossip-price.io/peer-id: 16Uiu2HAmF12uxNpNBdtN2uJvPeJZgHW18E4Tew6gwe4TbiNs9qrX
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-5
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '5'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xE57bFE9F44b819898F47BF37E5AF72a0783e1141'
    gossip-price.io/peer-id: 16Uiu2HAmGF1x68GbceerWUgffnCgsh1o16cdcY1sB67WayCk15iv
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-node-6
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '6'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xd41c057fd1c78805AAC12B0A94a405c0461A6FBb'
    gossip-price.io/peer-id: 16Uiu2HAmKGzte5vQ6iE6Y9B69DPNzRSLMXUCuxBcppDHcR2z1cfe
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-bootstrap-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/peer-id: 16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-bootstrap-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/peer-id: 16Uiu2HAm5yYWL7ZPX4duDTmaic39iScYBfmnt23PjUR7i6P1y3vE
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: treasury-epochs
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
data:
  network.json: "{\n \"epochs\": [\n  {\n   \"protocol\": 1,\n   \"networkId\": \"0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\"\
    ,\n   \"epoch\": 1,\n   \"previous\": \"0x0000000000000000000000000000000000000000000000000000000000000000\"\
    ,\n   \"start\": 1800000000,\n   \"interval\": 300,\n   \"minimumSigners\": 5,\n   \"faulty\": 2,\n\
    \   \"fallbackDelay\": 10,\n   \"skew\": 15,\n   \"settle\": 30,\n   \"settleCap\": 90,\n   \"maxDeviation\"\
    : 100,\n   \"pairs\": [\n    \"BTC-USD\",\n    \"ETH-BTC\",\n    \"ETH-USD\",\n    \"ETH-USDHIGH\"\
    ,\n    \"ETH-USDLOW\"\n   ],\n   \"members\": [\n    {\n     \"address\": \"0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718\"\
    ,\n     \"peerId\": \"16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6\"\n    },\n    {\n   \
    \  \"address\": \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\",\n     \"peerId\": \"16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r\"\
    \n    },\n    {\n     \"address\": \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\",\n     \"peerId\"\
    : \"16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u\"\n    },\n    {\n     \"address\": \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\"\
    ,\n     \"peerId\": \"16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh\"\n    },\n    {\n   \
    \  \"address\": \"0xd41c057fd1c78805AAC12B0A94a405c0461A6FBb\",\n     \"peerId\": \"16Uiu2HAmKGzte5vQ6iE6Y9B69DPNzRSLMXUCuxBcppDHcR2z1cfe\"\
    \n    },\n    {\n     \"address\": \"0xe1AB8145F7E55DC933d51a18c793F901A3A0b276\",\n     \"peerId\"\
    : \"16Uiu2HAmF12uxNpNBdtN2uJvPeJZgHW18E4Tew6gwe4TbiNs9qrX\"\n    },\n    {\n     \"address\": \"0xE57bFE9F44b819898F47BF37E5AF72a0783e1141\"\
    ,\n     \"peerId\": \"16Uiu2HAmGF1x68GbceerWUgffnCgsh1o16cdcY1sB67WayCk15iv\"\n    }\n   ]\n  }\n\
    \ ],\n \"peers\": {\n  \"bootstrap\": [\n   \"/dns/treasury-bootstrap-0.treasury-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm\"\
    ,\n   \"/dns/treasury-bootstrap-1.treasury-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAm5yYWL7ZPX4duDTmaic39iScYBfmnt23PjUR7i6P1y3vE\"\
    ,\n   \"/dns4/bootstrap.partner.example/tcp/8000/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq\"\
    \n  ],\n  \"admitted\": [],\n  \"listeners\": [\n   \"16Uiu2HAkvjv2YEcFyjkCTXDbdXqYcVGzAY4XaEfgaq9rZzdq98kt\"\
    ,\n   \"16Uiu2HAmNjwtP1Smxc2NJdBTMrtzJLpAm4ATNYHeqS3oRYLs5aA9\"\n  ],\n  \"announced\": []\n }\n}\n"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: treasury-network
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: network
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/network-id: '0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
data:
  network.json: "{\n \"epochs\": [\n  {\n   \"protocol\": 1,\n   \"networkId\": \"0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\"\
    ,\n   \"epoch\": 1,\n   \"previous\": \"0x0000000000000000000000000000000000000000000000000000000000000000\"\
    ,\n   \"start\": 1800000000,\n   \"interval\": 300,\n   \"minimumSigners\": 5,\n   \"faulty\": 2,\n\
    \   \"fallbackDelay\": 10,\n   \"skew\": 15,\n   \"settle\": 30,\n   \"settleCap\": 90,\n   \"maxDeviation\"\
    : 100,\n   \"pairs\": [\n    \"BTC-USD\",\n    \"ETH-BTC\",\n    \"ETH-USD\",\n    \"ETH-USDHIGH\"\
    ,\n    \"ETH-USDLOW\"\n   ],\n   \"members\": [\n    {\n     \"address\": \"0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718\"\
    ,\n     \"peerId\": \"16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6\"\n    },\n    {\n   \
    \  \"address\": \"0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\",\n     \"peerId\": \"16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r\"\
    \n    },\n    {\n     \"address\": \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\",\n     \"peerId\"\
    : \"16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u\"\n    },\n    {\n     \"address\": \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\"\
    ,\n     \"peerId\": \"16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh\"\n    },\n    {\n   \
    \  \"address\": \"0xd41c057fd1c78805AAC12B0A94a405c0461A6FBb\",\n     \"peerId\": \"16Uiu2HAmKGzte5vQ6iE6Y9B69DPNzRSLMXUCuxBcppDHcR2z1cfe\"\
    \n    },\n    {\n     \"address\": \"0xe1AB8145F7E55DC933d51a18c793F901A3A0b276\",\n     \"peerId\"\
    : \"16Uiu2HAmF12uxNpNBdtN2uJvPeJZgHW18E4Tew6gwe4TbiNs9qrX\"\n    },\n    {\n     \"address\": \"0xE57bFE9F44b819898F47BF37E5AF72a0783e1141\"\
    ,\n     \"peerId\": \"16Uiu2HAmGF1x68GbceerWUgffnCgsh1o16cdcY1sB67WayCk15iv\"\n    }\n   ]\n  }\n\
    \ ],\n \"peers\": {\n  \"bootstrap\": [\n   \"/dns/treasury-bootstrap-0.treasury-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAmNAMaQ7dkJFgnd76MtEvHvC57Qu4mqpgSGUdVwPZ1dtQm\"\
    ,\n   \"/dns/treasury-bootstrap-1.treasury-bootstrap.prices.svc/tcp/8000/p2p/16Uiu2HAm5yYWL7ZPX4duDTmaic39iScYBfmnt23PjUR7i6P1y3vE\"\
    ,\n   \"/dns4/bootstrap.partner.example/tcp/8000/p2p/16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq\"\
    \n  ],\n  \"admitted\": [],\n  \"listeners\": [\n   \"16Uiu2HAkvjv2YEcFyjkCTXDbdXqYcVGzAY4XaEfgaq9rZzdq98kt\"\
    ,\n   \"16Uiu2HAmNjwtP1Smxc2NJdBTMrtzJLpAm4ATNYHeqS3oRYLs5aA9\"\n  ],\n  \"announced\": []\n }\n}\n"
  member-names.json: "{\n  \"0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718\": \"treasury-node-3\",\n  \"\
    0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF\": \"Globex\",\n  \"0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69\"\
    : \"treasury-node-2\",\n  \"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\": \"treasury-node-0\",\n \
    \ \"0xE57bFE9F44b819898F47BF37E5AF72a0783e1141\": \"treasury-node-5\",\n  \"0xd41c057fd1c78805AAC12B0A94a405c0461A6FBb\"\
    : \"treasury-node-6\",\n  \"0xe1AB8145F7E55DC933d51a18c793F901A3A0b276\": \"treasury-node-4\"\n}\n"
  controls.json: '{"maxRolloutChange":500}'
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: treasury-postgres
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: treasury-postgres
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-postgres
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 20Gi
  storageClassName: fast
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-postgres
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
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
  name: treasury-postgres
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: postgres
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/template-hash: 9b028f27bfaf2f5c
spec:
  replicas: 1
  revisionHistoryLimit: 2
  serviceName: treasury-postgres
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: postgres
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-backup
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: backup
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  annotations:
    example.com/cost-center: '4711'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 50Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: treasury-backup
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: backup
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  schedule: 0 3 * * *
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/component: backup
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/managed-by: gossip-price-operator
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/part-of: gossip-price
      annotations:
        example.com/cost-center: '4711'
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 43200
      template:
        metadata:
          labels:
            team: treasury
            app.kubernetes.io/name: gossip-price
            app.kubernetes.io/instance: treasury
            app.kubernetes.io/component: backup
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
          - name: backup
            image: postgres:17
            imagePullPolicy: IfNotPresent
            command:
            - bash
            - -c
            - "\nset -euo pipefail\nexport LC_ALL=C PGCONNECT_TIMEOUT=10 PGOPTIONS='-c default_transaction_read_only=on'\n\
              url=$(<\"$1\") network=$3 keep=$4\ncd \"$2\"\numask 027\n# Keep the password out of the\
              \ process list.\npassword=${url#*://*:} && password=${password%%@*}\nurl=${url/\":$password@\"\
              /@}\nprintf -v PGPASSWORD %b \"${password//%/\\\\x}\" && export PGPASSWORD\n# A network\
              \ policy takes a moment to admit a new pod.\nfor _ in 1 2 3 4 5; do pg_isready --quiet --dbname=\"\
              $url\" && break; sleep 2; done\n# This session holds a lock until the script exits, because\
              \ a CronJob waits only for its own Jobs.\ncoproc psql -XAtq --set=ON_ERROR_STOP=1 --dbname=\"\
              $url\" --command='SET statement_timeout = 0' \\\n    --command='SET lock_timeout = 0' --command=\"\
              SELECT (SELECT left(encode(store_id, 'hex'), 8)\n    FROM meta) FROM pg_advisory_lock(7306640699074212208)\"\
              \ --file=-\nread -r store <&\"${COPROC[0]}\"\nname=$network-$(date -u +%Y%m%dT%H%M%SZ)-$store.dump\n\
              dated=\"$network-????????T??????Z\"\nfound() { [ -e \"$1\" ]; }\nif [ -n \"${IS_FIRST:-}\"\
              \ ] && found $dated-*.dump && ! found $dated-$store.dump; then\n    echo \"error: the volume\
              \ holds only dumps of another database, so this one is not dumped\" \\\n        \"before\
              \ its schedule; restore one of them, or create a Job from the CronJob\" >&2\n    exit 1\n\
              fi\npart=.$name.$RANDOM.part\nrm -f .$dated-*.part\ntrap 'rm -f \"$part\"' EXIT\ntrap 'exit\
              \ 143' TERM\npg_dump --format=custom --lock-wait-timeout=10min --file=\"$part\" --dbname=\"\
              $url\"\npg_restore --file=/dev/null \"$part\"\nsync \"$part\"\nmv \"$part\" \"$name\"\n\
              sync .\nprintf '%s\\n' $dated-$store.dump | sort -r | while read -r old; do\n    if [ -z\
              \ \"${IS_FIRST:-}\" ] && [ \"$old\" != \"$name\" ] && ((--keep < 1)); then rm \"$old\";\
              \ fi\ndone\necho \"wrote $name\"\n"
            - backup
            - /etc/database/url
            - /backups
            - treasury
            - '7'
            resources:
              requests:
                cpu: 100m
                memory: 64Mi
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
              mountPath: /etc/database
              readOnly: true
            - name: dumps
              mountPath: /backups
          volumes:
          - name: database
            secret:
              secretName: treasury-postgres
              items:
              - key: reader-url
                path: url
              defaultMode: 288
          - name: dumps
            persistentVolumeClaim:
              claimName: treasury-backup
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
                      app.kubernetes.io/component: backup
              - weight: 50
                podAffinityTerm:
                  topologyKey: topology.kubernetes.io/zone
                  labelSelector:
                    matchLabels:
                      app.kubernetes.io/name: gossip-price
                      app.kubernetes.io/instance: treasury
                      app.kubernetes.io/component: backup
          serviceAccountName: treasury-postgres
          restartPolicy: Never
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-node-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '0'
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-node-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '1'
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-node-2
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '2'
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-node-3
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '3'
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-node-4
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '4'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '4'
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-node-5
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '5'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '5'
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-node-6
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '6'
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '6'
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-bootstrap-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: bootstrap
    statefulset.kubernetes.io/pod-name: treasury-bootstrap-0
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-bootstrap-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: bootstrap
    statefulset.kubernetes.io/pod-name: treasury-bootstrap-1
  ports:
  - name: p2p
    port: 8000
    targetPort: p2p
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-bootstrap
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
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
  name: treasury-bootstrap
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: bootstrap
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: treasury-bootstrap
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: bootstrap
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/template-hash: 04a027b8d00302e5
spec:
  replicas: 2
  revisionHistoryLimit: 2
  serviceName: treasury-bootstrap
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: bootstrap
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
        image: ghcr.io/gossip-price/node:0.10.0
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
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-nodes
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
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
  name: treasury-nodes
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  maxUnavailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
    matchExpressions:
    - key: gossip-price.io/node
      operator: In
      values:
      - '0'
      - '1'
      - '2'
      - '3'
      - '4'
      - '5'
      - '6'
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-node-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    example.com/cost-center: '4711'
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
  storageClassName: standard
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-node-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '0'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf'
    gossip-price.io/peer-id: 16Uiu2HAmPEFzvVe6EcgKfXcXhsjtbwcihNXjCWQCSDTxaLYWsksh
    gossip-price.io/template-hash: a78996cf42eed09b
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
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
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
      gossip-price.io/node: '0'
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
        image: ghcr.io/gossip-price/node:0.10.0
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-node-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    example.com/cost-center: '4711'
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
  storageClassName: standard
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-node-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '1'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0x2B5AD5c4795c026514f8317c7a215E218DcCD6cF'
    gossip-price.io/peer-id: 16Uiu2HAmLExP1kYJxv23BY3x33Ktg5cuzb5TxLWVi4JssrzkLz6r
    gossip-price.io/template-hash: 8635b04e7d1d9a8e
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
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
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
      gossip-price.io/node: '1'
  template:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/component: node
        gossip-price.io/node: '1'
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
        image: ghcr.io/gossip-price/node:0.10.0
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
          secretName: treasury-node-1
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
          claimName: treasury-node-1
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-node-2
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    example.com/cost-center: '4711'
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
  storageClassName: standard
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-node-2
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '2'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0x6813Eb9362372EEF6200f3b1dbC3f819671cBA69'
    gossip-price.io/peer-id: 16Uiu2HAmEnpxYnUxfEawMi3TodNwNc9635S3rgsr8kz6BeYgba4u
    gossip-price.io/template-hash: 9df63dcd7602050e
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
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
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
      gossip-price.io/node: '2'
  template:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/component: node
        gossip-price.io/node: '2'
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
        image: ghcr.io/gossip-price/node:0.10.0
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
          secretName: treasury-node-2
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
          claimName: treasury-node-2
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-node-3
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    example.com/cost-center: '4711'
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
  storageClassName: standard
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-node-3
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '3'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0x1efF47bc3a10a45D4B230B5d10E37751FE6AA718'
    gossip-price.io/peer-id: 16Uiu2HAm3txAompXov1Uv6vL2pD5DyVeXPJQcNzMccQaHYwvqEU6
    gossip-price.io/template-hash: fbf5779afbab0db5
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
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
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
      gossip-price.io/node: '3'
  template:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/component: node
        gossip-price.io/node: '3'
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
        image: ghcr.io/gossip-price/node:0.10.0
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
          secretName: treasury-node-3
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
          claimName: treasury-node-3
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-node-4
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '4'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xe1AB8145F7E55DC933d51a18c793F901A3A0b276'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
  storageClassName: standard
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-node-4
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '4'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xe1AB8145F7E55DC933d51a18c793F901A3A0b276'
    gossip-price.io/peer-id: 16Uiu2HAmF12uxNpNBdtN2uJvPeJZgHW18E4Tew6gwe4TbiNs9qrX
    gossip-price.io/template-hash: fe5ec03440feab1e
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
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
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
      gossip-price.io/node: '4'
  template:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/component: node
        gossip-price.io/node: '4'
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
        image: ghcr.io/gossip-price/node:0.10.0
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
          secretName: treasury-node-4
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
          claimName: treasury-node-4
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-node-5
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '5'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xE57bFE9F44b819898F47BF37E5AF72a0783e1141'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
  storageClassName: standard
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-node-5
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '5'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xE57bFE9F44b819898F47BF37E5AF72a0783e1141'
    gossip-price.io/peer-id: 16Uiu2HAmGF1x68GbceerWUgffnCgsh1o16cdcY1sB67WayCk15iv
    gossip-price.io/template-hash: 7458ec87af69c2ef
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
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
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
      gossip-price.io/node: '5'
  template:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/component: node
        gossip-price.io/node: '5'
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
        image: ghcr.io/gossip-price/node:0.10.0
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
          secretName: treasury-node-5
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
          claimName: treasury-node-5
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
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: treasury-node-6
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '6'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xd41c057fd1c78805AAC12B0A94a405c0461A6FBb'
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
  storageClassName: standard
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-node-6
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
    gossip-price.io/node: '6'
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/address: '0xd41c057fd1c78805AAC12B0A94a405c0461A6FBb'
    gossip-price.io/peer-id: 16Uiu2HAmKGzte5vQ6iE6Y9B69DPNzRSLMXUCuxBcppDHcR2z1cfe
    gossip-price.io/template-hash: 4eb356f750878838
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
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
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: node
      gossip-price.io/node: '6'
  template:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/component: node
        gossip-price.io/node: '6'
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
        image: ghcr.io/gossip-price/node:0.10.0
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
          secretName: treasury-node-6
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
          claimName: treasury-node-6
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
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: treasury-nodes
  namespace: prices
  labels:
    release: prometheus
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
    matchExpressions:
    - key: app.kubernetes.io/component
      operator: In
      values:
      - node
      - bootstrap
  podTargetLabels:
  - app.kubernetes.io/instance
  - app.kubernetes.io/component
  - gossip-price.io/node
  podMetricsEndpoints:
  - port: http
    path: /metrics
    interval: 30s
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: treasury-nodes
  namespace: prices
  labels:
    release: prometheus
    team: treasury
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  groups:
  - name: gossip-price-prices-treasury
    rules:
    - alert: GossipPriceNodesAbsent
      expr: max by (namespace, app_kubernetes_io_instance) (absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) (min by (namespace, app_kubernetes_io_instance)
        (timestamp(gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        - gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) and on (namespace, app_kubernetes_io_instance) time() - max by (namespace, app_kubernetes_io_instance)
        (gossip_price_rounds_expected_since_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        < (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
      for: 5m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: No node of the network exports metrics.
        description: All nodes are down or cannot be scraped, so the network's other alerts cannot fire.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceNodesAbsent.md
    - alert: GossipPriceNodeAbsent
      expr: (max by (namespace, app_kubernetes_io_instance, gossip_price_io_node, member) ((max_over_time(gossip_price_member_deaf{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node=~"0|1|2|3|4|5|6"}[15m])
        unless max_over_time(gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node=~"0|1|2|3|4|5|6"}[15m]))
        or max_over_time(ALERTS{network_job="prices/treasury-nodes",gossip_price_io_node=~"0|1|2|3|4|5|6",alertname="GossipPriceNodeAbsent",member!=""}[15m]))
        unless on (namespace, app_kubernetes_io_instance, gossip_price_io_node) gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        or on (namespace, app_kubernetes_io_instance, gossip_price_io_node) max by (namespace, app_kubernetes_io_instance,
        gossip_price_io_node) (absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node="0"})
        or absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node="1"})
        or absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node="2"})
        or absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node="3"})
        or absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node="4"})
        or absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node="5"})
        or absent(gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",gossip_price_io_node="6"})))
        and on (namespace, app_kubernetes_io_instance) gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 10m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: Node {{ $labels.gossip_price_io_node }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,member=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.member | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} exports no metrics.
        description: The node is down or cannot be scraped. Check its pod or process, then its target.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceNodeAbsent.md
    - alert: GossipPriceNoPriceStored
      expr: time() - (max by (namespace, app_kubernetes_io_instance) (gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        > 0) or min by (namespace, app_kubernetes_io_instance) (gossip_price_rounds_expected_since_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        > max by (namespace, app_kubernetes_io_instance) (max_over_time(gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[10m]))
        + clamp_min(max by (namespace, app_kubernetes_io_instance) (max_over_time(gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[10m])),
        120) + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNoPriceStored",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) (max by (namespace, app_kubernetes_io_instance)
        (gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNoPriceStored",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 1m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: No price has been stored for at least two rounds.
        description: '{{ if eq $value $value }}The newest stored round is {{ $value | humanizeDuration
          }} old. If rounds are still being proven, check the database. Otherwise, check the quorum and
          the price sources.{{ else }}No round has been stored for two intervals plus the maximum settle
          time, although a pair is due. The second interval counts as at least two minutes.{{ end }}'
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceNoPriceStored.md
    - alert: GossipPriceBacklogOld
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_unstored_oldest_age_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > 600 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceBacklogOld",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 1m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}Proven prices have been waiting {{ $value | humanizeDuration
          }} to be stored.{{ else }}A settled report has waited more than ten minutes to be stored.{{
          end }}'
        description: Check the database. Journals keep the prices until they are full, and nodes store
          them once the database accepts writes.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceBacklogOld.md
    - alert: GossipPriceDatabaseDown
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 unless (max by (namespace, app_kubernetes_io_instance) (max_over_time(gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[3m]))
        == 1 and max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 300) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDatabaseDown",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) (min by (namespace, app_kubernetes_io_instance)
        (timestamp(gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        - gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) and on (namespace, app_kubernetes_io_instance) min_over_time((max by (namespace, app_kubernetes_io_instance)
        (gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))[10m:1m])
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDatabaseDown",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 2m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: No node can reach the database.
        description: Check Postgres. Nodes keep signing prices and store them when it is available again.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceDatabaseDown.md
    - alert: GossipPriceDatabaseFilling
      expr: (min by (namespace, app_kubernetes_io_instance) (label_replace(kubelet_volume_stats_available_bytes{namespace="prices",persistentvolumeclaim=~"treasury-postgres"},
        "app_kubernetes_io_instance", "treasury", "", "")) or 19327352832 - max by (namespace, app_kubernetes_io_instance)
        (gossip_price_database_size_bytes{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        / (deriv((max by (namespace, app_kubernetes_io_instance) (gossip_price_database_size_bytes{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))[6h:5m])
        > 0) < 4 * 86400 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDatabaseFilling",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDatabaseFilling",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) (min by (namespace, app_kubernetes_io_instance)
        (timestamp(gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        - gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDatabaseFilling",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 30m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}The database will fill its disk in about {{ $value | humanizeDuration
          }}.{{ else }}At the growth of the last six hours, the database fills its disk within four days.{{
          end }}'
        description: Enlarge the volume, or turn on compaction or retention. A full disk stops Postgres.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceDatabaseFilling.md
    - alert: GossipPriceJournalFilling
      expr: predict_linear(gossip_price_journal_used_bytes{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[6h],
        2 * 86400) > gossip_price_journal_capacity_bytes{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        or sum without (kind) (increase(gossip_price_journal_dropped_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",kind="stored"}[1h]))
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceJournalFilling",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, instance) increase(gossip_price_journal_dropped_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[1h])
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceJournalFilling",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceJournalFilling",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 1h
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: The journal of {{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} is full or will be within two days.
        description: The node keeps signing, but drops its oldest prices once the journal is full. Bring
          the database back if it is down; otherwise enlarge the journal's volume.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceJournalFilling.md
    - alert: GossipPriceJournalDropping
      expr: sum without (kind) (increase(gossip_price_journal_dropped_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",kind="pending"}[1h]))
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceJournalDropping",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, instance) gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceJournalDropping",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceJournalDropping",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: The journal of {{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} is full and drops prices that may not be stored.
        description: Bring the database back now. A price that every journal has dropped is lost.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceJournalDropping.md
    - alert: GossipPriceMaintenanceBehind
      expr: max by (namespace, app_kubernetes_io_instance, task) (gossip_price_maintenance_lag_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > 3 * 3600 unless max by (namespace, app_kubernetes_io_instance, task) (gossip_price_maintenance_lag_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        < max by (namespace, app_kubernetes_io_instance, task) (gossip_price_maintenance_lag_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        offset 1h) unless on (namespace, app_kubernetes_io_instance) gossip_price_maintenance_blocked{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceBehind",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceBehind",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) gossip_price_maintenance_blocked{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceBehind",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 1h
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}The database''s {{ $labels.task }} is {{ $value | humanizeDuration
          }} behind.{{ else }}Compaction or retention is more than three hours overdue and is not catching
          up.{{ end }}'
        description: The database grows faster than planned. Check its load and the nodes' CPU limits.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceMaintenanceBehind.md
    - alert: GossipPriceMaintenanceFailing
      expr: max by (namespace, app_kubernetes_io_instance) (increase(gossip_price_maintenance_failures_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[30m]))
        >= 3 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) gossip_price_maintenance_blocked{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: The job for candles, compaction and retention keeps failing.
        description: The maintenance_failed log events give the cause, such as a missing privilege.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceMaintenanceFailing.md
    - alert: GossipPriceMaintenanceBlocked
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_maintenance_blocked{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceBlocked",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_store_up{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMaintenanceBlocked",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 1h
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: Database maintenance is blocked by an old schema.
        description: Run gossip-price migrate.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceMaintenanceBlocked.md
    - alert: GossipPriceQuorumLost
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_quorum_margin{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        < 0 or max by (namespace, app_kubernetes_io_instance) (sum by (namespace, app_kubernetes_io_instance,
        instance) (gossip_price_member_can_sign{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        unless gossip_price_member_connected{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        < max_over_time(gossip_price_member_connected{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[15m])))
        - max by (namespace, app_kubernetes_io_instance) (gossip_price_minimum_signers{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        < 0 and on (namespace, app_kubernetes_io_instance) (min by (namespace, app_kubernetes_io_instance)
        (timestamp(gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        - gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceQuorumLost",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) (min by (namespace, app_kubernetes_io_instance)
        (timestamp(gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        - gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) and on (namespace, app_kubernetes_io_instance) min_over_time((max by (namespace, app_kubernetes_io_instance)
        (sum by (namespace, app_kubernetes_io_instance, instance) (gossip_price_member_can_sign{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        unless gossip_price_member_connected{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        < max_over_time(gossip_price_member_connected{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[15m])))
        - max by (namespace, app_kubernetes_io_instance) (gossip_price_minimum_signers{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))[10m:1m])
        < 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceQuorumLost",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 2m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: Too few members can sign for a quorum, so no price can be proven.
        description: Run gossip-price status to find the members that are offline or cannot sign.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceQuorumLost.md
    - alert: GossipPriceQuorumWithoutSpare
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_quorum_margin{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        <= 0 and max by (namespace, app_kubernetes_io_instance) (gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > max by (namespace, app_kubernetes_io_instance) (gossip_price_minimum_signers{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceQuorumWithoutSpare",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: Prices stop if one more member fails.
        description: Run gossip-price status to find the missing members. Restart no others until they
          return.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceQuorumWithoutSpare.md
    - alert: GossipPriceMemberSilent
      expr: max by (namespace, app_kubernetes_io_instance, member) (gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberSilent",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, member) gossip_price_member_deaf{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        unless on (namespace, app_kubernetes_io_instance, member) gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberSilent",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 6m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: No node receives heartbeats from member {{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,member=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.member | query }}{{ . | sortByLabel
          "name" | first | label "name" }} ({{ $labels.member }}){{ else }}{{ $labels.member }}{{ end
          }}.
        description: The member is stopped or disconnected. Check its pod or process, then its connections.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceMemberSilent.md
    - alert: GossipPriceMemberDeaf
      expr: avg by (namespace, app_kubernetes_io_instance, member) (gossip_price_member_deaf{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > 0.5 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberDeaf",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, member) max by (namespace, app_kubernetes_io_instance,
        member) (gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberDeaf",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: Member {{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,member=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.member | query }}{{ . | sortByLabel
          "name" | first | label "name" }} ({{ $labels.member }}){{ else }}{{ $labels.member }}{{ end
          }} receives no messages from peers that others can reach.
        description: The member's own messages arrive, but messages to it do not. Check its inbound traffic.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceMemberDeaf.md
    - alert: GossipPriceClockOff
      expr: abs(gossip_price_clock_offset_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > gossip_price_skew_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        / 2 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceClockOff",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, instance) gossip_price_members_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        <= 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceClockOff",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceClockOff",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}The clock of {{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} differs from the median by {{ $value | humanizeDuration
          }}.{{ else }}A node''s clock offset exceeds half the allowed skew.{{ end }}'
        description: Fix the host's time synchronisation. Beyond the allowed skew, the node can miss rounds.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceClockOff.md
    - alert: GossipPriceNetworkFileOutdated
      expr: (gossip_price_network_file_outdated{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        == 1) * on (namespace, app_kubernetes_io_instance, instance) group_left (member) (gossip_price_member_deaf{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        unless gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        ^ 0 or ignoring (member) gossip_price_network_file_outdated{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNetworkFileOutdated",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNetworkFileOutdated",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 2m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: The network file of {{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} is behind the network or on another branch.
        description: The node cannot sign once that epoch starts. Run gossip-price status, and read the
          runbook before you delete a journal or create an epoch.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceNetworkFileOutdated.md
    - alert: GossipPriceNodeNotReady
      expr: (gossip_price_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",problem!="signer"}
        == 1) * on (namespace, app_kubernetes_io_instance, instance) group_left (member) (gossip_price_member_deaf{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        unless gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        ^ 0 or ignoring (member) gossip_price_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",problem!="signer"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeNotReady",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeNotReady",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} is not ready: {{ $labels.problem }}.'
        description: Request GET /readyz from the node. The response explains the problem.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceNodeNotReady.md
    - alert: GossipPriceSignerFailing
      expr: (gossip_price_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",problem="signer"}
        == 1) * on (namespace, app_kubernetes_io_instance, instance) group_left (member) (gossip_price_member_deaf{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        unless gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        ^ 0 or ignoring (member) gossip_price_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",problem="signer"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSignerFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSignerFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 2m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: The remote signer of {{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} is failing, so the member cannot sign.
        description: Request GET /readyz from the node. The response gives the signer's error.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceSignerFailing.md
    - alert: GossipPriceNoObservation
      expr: count without (pair) (gossip_price_rounds_unobserved_in_a_row{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        >= 3) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNoObservation",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNoObservation",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}{{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} has observed no price for {{ $value }} pairs in 3
          consecutive rounds.{{ else }}A node''s sources have given no price for a pair in three consecutive
          rounds.{{ end }}'
        description: The node's source_failing log events give the errors. It still signs the prices that
          other members observe.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceNoObservation.md
    - alert: GossipPriceSourceFailing
      expr: count by (namespace, app_kubernetes_io_instance, source) (time() - (gossip_price_source_failing_since_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        > 0) > 3600) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSourceFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}{{ $labels.source }} has returned no valid price to {{ $value
          }} nodes for an hour.{{ else }}A source has returned no valid price for an hour, even if other
          sources suffice.{{ end }}'
        description: Check the source_failing log events for the source's error. If another source fails,
          these nodes may stop observing prices.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceSourceFailing.md
    - alert: GossipPriceSourceOutlier
      expr: count by (namespace, app_kubernetes_io_instance, source, pair) (time() - gossip_price_source_outlier_since_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        >= 1800) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSourceOutlier",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, source, pair) gossip_price_source_outlier_since_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSourceOutlier",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, source) min by (namespace, app_kubernetes_io_instance,
        source) (gossip_price_source_failing_since_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSourceOutlier",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, pair) max by (namespace, app_kubernetes_io_instance,
        pair) (gossip_price_observed_sources{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSourceOutlier",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ $labels.source }} has been an outlier for {{ $labels.pair }} for 30 minutes.'
        description: Run gossip-price explain to compare the quotes. A second wrong source may move the
          price.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceSourceOutlier.md
    - alert: GossipPricePairLostSources
      expr: count by (namespace, app_kubernetes_io_instance, pair) (0 < gossip_price_observed_sources{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        < gossip_price_expected_sources{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePairLostSources",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, pair) gossip_price_observed_sources{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePairLostSources",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) gossip_price_source_failing_since_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        > 0 and on (namespace, app_kubernetes_io_instance, pair) avg by (namespace, app_kubernetes_io_instance,
        pair) (gossip_price_observed_sources{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        <= avg by (namespace, app_kubernetes_io_instance, pair) (gossip_price_observed_sources{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        offset 5m) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePairLostSources",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 30m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}{{ $labels.pair }} has lost a source on {{ $value }} nodes.{{
          else }}A pair has lacked a source for 30 minutes, although that source serves other pairs.{{
          end }}'
        description: The pair still has a price, but fewer sources control it. The source_failing log
          events name the source and its error.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPricePairLostSources.md
    - alert: GossipPricePairUnpriced
      expr: count by (namespace, app_kubernetes_io_instance) (avg by (namespace, app_kubernetes_io_instance,
        pair) (gossip_price_rounds_unpriced_in_a_row{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 3 or avg by (namespace, app_kubernetes_io_instance, pair) (gossip_price_rounds_unpriced_in_a_row{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 2 and on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > 60) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePairUnpriced",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) (min by (namespace, app_kubernetes_io_instance)
        (timestamp(gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        - gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePairUnpriced",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}{{ $value }} pairs have had no price in consecutive rounds.{{
          else }}A pair has had no price in two consecutive proven rounds, or in three if rounds last
          a minute or less.{{ end }}'
        description: Too few members observe these pairs, or their observations differ too much. The unpriced
          log events name the pairs.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPricePairUnpriced.md
    - alert: GossipPriceWithheld
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_withheld_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceWithheld",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}Members withhold the prices of {{ $value }} pairs.{{ else }}A
          member withholds a price after a jump or an edit.{{ end }}'
        description: Run gossip-price status now. A jump is signed after jumpDelay, unless you halt its
          pair.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceWithheld.md
    - alert: GossipPriceHalted
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_idle_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node",state="halted"})
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceHalted",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}{{ $value }} pairs are halted.{{ else }}A pair, a component
          or a conversion rate is halted.{{ end }}'
        description: Consumers get no new price. Run gossip-price status for the pairs and how to resume
          them.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceHalted.md
    - alert: GossipPriceJump
      expr: max by (namespace, app_kubernetes_io_instance, pair) (increase(gossip_price_jumps_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[1h]))
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceJump",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: The price of {{ $labels.pair }} jumped between two rounds.
        description: It moved by more than 10%, and consumers already have it. Compare it with the market,
          and run gossip-price explain to see what the sources quoted.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceJump.md
    - alert: GossipPriceMemberOff
      expr: avg by (namespace, app_kubernetes_io_instance, member) (gossip_price_member_rounds_off_in_a_row{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 3 or (count_over_time((quantile by (namespace, app_kubernetes_io_instance, member) (0.5, abs(gossip_price_member_deviation_ratio{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 0) > 0.01)[30m:1m]) >= 30 and on (namespace, app_kubernetes_io_instance) quantile by (namespace,
        app_kubernetes_io_instance) (0.5, increase(gossip_price_reports_settled_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[30m]))
        >= 2 or count_over_time((quantile by (namespace, app_kubernetes_io_instance, member) (0.5, abs(gossip_price_member_deviation_ratio{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 0) > 0.01)[180m:3m]) >= 60 and on (namespace, app_kubernetes_io_instance) quantile by (namespace,
        app_kubernetes_io_instance) (0.5, increase(gossip_price_reports_settled_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[180m]))
        >= 2) and on (namespace, app_kubernetes_io_instance) gossip_price_max_deviation_ratio{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        > 0.01 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberOff",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, member) max by (namespace, app_kubernetes_io_instance,
        member) (gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberOff",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) (min by (namespace, app_kubernetes_io_instance)
        (timestamp(gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        - gossip_price_stored_round_timestamp_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > (max by (namespace, app_kubernetes_io_instance) (gossip_price_interval_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        + max by (namespace, app_kubernetes_io_instance) (gossip_price_settle_cap_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}))
        unless on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_due_pairs{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberOff",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, member) quantile by (namespace, app_kubernetes_io_instance,
        member) (0.5, abs(gossip_price_member_deviation_ratio{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 0) > 0.01 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceMemberOff",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: Observations of {{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,member=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.member | query }}{{ . | sortByLabel
          "name" | first | label "name" }} ({{ $labels.member }}){{ else }}{{ $labels.member }}{{ end
          }} keep deviating from the agreed prices.
        description: Check the member's price sources. A pair has no price if too many members deviate.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceMemberOff.md
    - alert: GossipPriceEquivocation
      expr: max by (namespace, app_kubernetes_io_instance, member) (increase(gossip_price_equivocations_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[1h]))
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceEquivocation",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,member=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.member | query }}{{ . | sortByLabel
          "name" | first | label "name" }} ({{ $labels.member }}){{ else }}{{ $labels.member }}{{ end
          }} signed two different reports for one round.'
        description: Two processes use the member's key, its journal was restored from an old copy, or
          the key is stolen. Unless you find one of the first two, rotate the key.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceEquivocation.md
    - alert: GossipPriceRowsQuarantined
      expr: max by (namespace, app_kubernetes_io_instance) (increase(gossip_price_rows_quarantined_total{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[1h]))
        > 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceRowsQuarantined",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 0m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: Database rows failed verification and were quarantined.
        description: Something other than the nodes may be writing to the database. Inspect the quarantine
          table and check who has write access.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceRowsQuarantined.md
    - alert: GossipPriceSimulatedFeed
      expr: max by (namespace, app_kubernetes_io_instance) (gossip_price_simulated_feed{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceSimulatedFeed",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 5m
      labels:
        severity: info
        network_job: prices/treasury-nodes
      annotations:
        summary: Prices come from a simulated feed, not from a market.
        description: This is expected in a trial. Configure real sources before relying on these prices.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceSimulatedFeed.md
    - alert: GossipPriceDegraded
      expr: gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"node"}
        or max by (namespace, app_kubernetes_io_instance, fault, member) (gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"relay"})
        or gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"database"}
        unless on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname=~"GossipPriceDatabaseDown|GossipPriceNodesAbsent",alertstate="firing"}
        or gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"network_file|not_ready|quorum|bootstrap"}
        unless on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname=~"GossipPriceNodesAbsent|GossipPriceQuorumLost",alertstate="firing"}
        unless on (namespace, app_kubernetes_io_instance, member) ALERTS{network_job="prices/treasury-nodes",alertname=~"GossipPriceMemberSilent|GossipPriceMemberDeaf|GossipPriceMemberOff|GossipPriceNetworkFileOutdated|GossipPriceNodeNotReady|GossipPriceSignerFailing",alertstate="firing"}
        or max by (namespace, app_kubernetes_io_instance, fault, member) (gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"member"}
        unless on (namespace, app_kubernetes_io_instance, instance) gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"network_file|not_ready|quorum|bootstrap"})
        unless on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname=~"GossipPriceNodesAbsent|GossipPriceQuorumLost",alertstate="firing"}
        unless on (namespace, app_kubernetes_io_instance, member) ALERTS{network_job="prices/treasury-nodes",alertname=~"GossipPriceMemberSilent|GossipPriceMemberDeaf|GossipPriceMemberOff|GossipPriceNetworkFileOutdated|GossipPriceNodeNotReady|GossipPriceSignerFailing",alertstate="firing"}
        unless on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname=~"GossipPriceMemberDeaf|GossipPriceClockOff",alertstate="firing"}
        or max by (namespace, app_kubernetes_io_instance, fault, member) (gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"price"}
        unless on (namespace, app_kubernetes_io_instance, instance) gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"network_file|not_ready|quorum|bootstrap"})
        unless on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname=~"GossipPriceNodesAbsent|GossipPriceNoPriceStored|GossipPricePairUnpriced",alertstate="firing"}
        unless on (namespace, app_kubernetes_io_instance) (avg by (namespace, app_kubernetes_io_instance,
        pair) (gossip_price_rounds_unpriced_in_a_row{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        >= 1 unless on (namespace, app_kubernetes_io_instance, pair) gossip_price_proven_price{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}
        >= 0) or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDegraded",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, instance, fault, member) (gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury"}
        or max by (namespace, app_kubernetes_io_instance, fault, member) (gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury"}))
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDegraded",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, fault, member) max_over_time(gossip_price_degraded{namespace="prices",app_kubernetes_io_instance="treasury",fault=~"relay"}[5m])
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDegraded",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, fault) ALERTS{network_job="prices/treasury-nodes",fault="relay"}
        and on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (min_over_time(gossip_price_quorum_margin{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"}[5m]))
        <= 0 and on (namespace, app_kubernetes_io_instance) max by (namespace, app_kubernetes_io_instance)
        (gossip_price_members{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        > max by (namespace, app_kubernetes_io_instance) (gossip_price_minimum_signers{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDegraded",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, member) max by (namespace, app_kubernetes_io_instance,
        member) (gossip_price_member_present{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="node"})
        == 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDegraded",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_node) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodeAbsent"}
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceDegraded",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceNodesAbsent"}
      for: 15m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $labels.fault "node" }}{{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} may lose prices, or fail at its next start.{{ else
          if eq $labels.fault "database" }}{{ $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} cannot reach its database.{{ else if eq $labels.fault
          "relay" }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,member=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.member | query }}{{ . | sortByLabel
          "name" | first | label "name" }} ({{ $labels.member }}){{ else }}{{ $labels.member }}{{ end
          }} is the only link between other members.{{ else if eq $labels.fault "member" }}A node reports
          a problem with member {{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,member=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.member | query }}{{ . | sortByLabel
          "name" | first | label "name" }} ({{ $labels.member }}){{ else }}{{ $labels.member }}{{ end
          }}.{{ else if eq $labels.fault "price" }}A node has no current price for a pair.{{ else }}{{
          $labels.pod }}{{ with printf "gossip_price_member_info{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}
          unless on (member) gossip_price_member_present{namespace=%[1]q,app_kubernetes_io_instance=%[2]q,instance=%[3]q}"
          $labels.namespace $labels.app_kubernetes_io_instance $labels.instance | query }} ({{ . | sortByLabel
          "name" | first | label "name" }}){{ end }} cannot take part in the network: {{ $labels.fault
          }}.{{ end }}'
        description: Run gossip-price status against that node, or open its dashboard, before you restart
          any member.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceDegraded.md
  - name: gossip-price-prices-treasury-pushers
    rules:
    - alert: GossipPricePusherAbsent
      expr: max by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher, gossip_price_io_pusher)
        (absent(gossip_price_push_price_age_max_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher="base"}))
      for: 5m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: The pusher exports no metrics.
        description: The pusher is down or cannot be scraped, so its other alerts cannot fire.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPricePusherAbsent.md
    - alert: GossipPricePusherPoor
      expr: min by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) (gossip_price_push_updates_left{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"})
        < 100 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherPoor",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        == 1 unless on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_updates_left{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        >= 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherPoor",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}The pusher''s wallet can pay for only {{ $value }} more contract
          updates.{{ else }}The pusher''s wallet can pay for fewer than 100 more updates.{{ end }}'
        description: Fund the wallet, or the contract's price will become stale. The pusher logs the address.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPricePusherPoor.md
    - alert: GossipPriceContractOld
      expr: max by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher, pair) (gossip_price_push_price_age_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"})
        > max by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher, pair) (gossip_price_push_pair_age_max_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"})
        or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceContractOld",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        == 1 unless on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher, pair) gossip_price_push_price_age_seconds{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        >= 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceContractOld",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherAbsent"}
      for: 10m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: '{{ if eq $value $value }}The contract''s price for {{ $labels.pair }} is {{ $value |
          humanizeDuration }} old.{{ else }}A contract''s price is older than the pusher''s maximum age
          for that pair.{{ end }}'
        description: Check the pusher's log for an unreachable endpoint or the reason no update was sent.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceContractOld.md
    - alert: GossipPriceContractFrozen
      expr: max by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) (gossip_price_push_warning{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base",reason="pair_removed"})
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceContractFrozen",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceContractFrozen",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherAbsent"}
      for: 5m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: The feed of a removed pair is frozen at its last price.
        description: The pusher's log names the pair. Restore it, or move its consumers and retire it.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceContractFrozen.md
    - alert: GossipPricePusherFailing
      expr: max by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) (gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base",reason!~"no_prices|nodes_unavailable|stale_prices"})
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherAbsent"}
      for: 5m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: The pusher cannot keep its contract up to date.
        description: The pusher's /status route and its log give the cause and the fix.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPricePusherFailing.md
    - alert: GossipPricePusherWithoutPrices
      expr: max by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) (gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base",reason=~"no_prices|nodes_unavailable|stale_prices"})
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherWithoutPrices",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherWithoutPrices",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherAbsent"}
      for: 7m
      labels:
        severity: critical
        network_job: prices/treasury-nodes
      annotations:
        summary: The pusher gets no current prices from the nodes.
        description: Run gossip-price status. If the network is healthy, check the pusher's connection
          to it.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPricePusherWithoutPrices.md
    - alert: GossipPricePusherEndpointFailing
      expr: max by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) (gossip_price_push_warning{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base",reason="rpc_failing"})
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherEndpointFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherEndpointFailing",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherAbsent"}
      for: 10m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: One of the pusher's RPC endpoints is failing.
        description: The pusher's /status route and its log name the endpoint. Repair or replace it.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPricePusherEndpointFailing.md
    - alert: GossipPriceContractOutdated
      expr: min by (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) (gossip_price_push_contract_version{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"})
        == 1 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceContractOutdated",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_problem{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        == 1 unless on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) gossip_price_push_contract_version{namespace="prices",app_kubernetes_io_instance="treasury",app_kubernetes_io_component="pusher",gossip_price_io_pusher=~"base"}
        >= 0 or NaN * max without (alertname, alertstate, severity, network_job) (ALERTS{network_job="prices/treasury-nodes",alertname="GossipPriceContractOutdated",alertstate="firing"})
        and on (namespace, app_kubernetes_io_instance, gossip_price_io_pusher) ALERTS{network_job="prices/treasury-nodes",alertname="GossipPricePusherAbsent"}
      for: 5m
      labels:
        severity: warning
        network_job: prices/treasury-nodes
      annotations:
        summary: The contract accepts prices signed by retired keys.
        description: Deploy a new contract with gossip-price deploy, and move its consumers to it.
        runbook_url: https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks/GossipPriceContractOutdated.md
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: treasury-pushers
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-api-0
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '0'
  ports:
  - name: http
    port: 8080
    targetPort: http
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-api-1
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '1'
  ports:
  - name: http
    port: 8080
    targetPort: http
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-api-2
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '2'
  ports:
  - name: http
    port: 8080
    targetPort: http
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-api-3
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: node
    gossip-price.io/node: '3'
  ports:
  - name: http
    port: 8080
    targetPort: http
    protocol: TCP
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: treasury-pushers
  namespace: prices
  labels:
    release: prometheus
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: pusher
  podTargetLabels:
  - app.kubernetes.io/instance
  - app.kubernetes.io/component
  - gossip-price.io/pusher
  podMetricsEndpoints:
  - port: http
    path: /metrics
    interval: 30s
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-pusher-base
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: pusher
      gossip-price.io/pusher: base
  policyTypes:
  - Ingress
  - Egress
  ingress:
  - from:
    - namespaceSelector: {}
    ports:
    - port: 8080
      protocol: TCP
  egress:
  - to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: node
    ports:
    - port: 8080
      protocol: TCP
  - ports:
    - port: 8545
      protocol: TCP
  - to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: chains
    ports:
    - port: 1
      protocol: TCP
      endPort: 5431
    - port: 5433
      protocol: TCP
      endPort: 65535
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: treasury-pusher-base
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: pusher
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/template-hash: c3dee8e0ff438de8
spec:
  replicas: 1
  revisionHistoryLimit: 2
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: pusher
      gossip-price.io/pusher: base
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
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: treasury-allow-replica
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: replica
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: replica
  policyTypes:
  - Ingress
  - Egress
  ingress:
  - from:
    - namespaceSelector: {}
    ports:
    - port: 8080
      protocol: TCP
  - from: &id001
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
        matchExpressions:
        - key: app.kubernetes.io/component
          operator: In
          values:
          - node
          - bootstrap
          - replica
    ports:
    - port: 8000
      protocol: TCP
  egress:
  - to: *id001
    ports:
    - port: 8000
      protocol: TCP
  - ports:
    - port: 5432
      protocol: TCP
    to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: gossip-price
          app.kubernetes.io/instance: treasury
          app.kubernetes.io/component: postgres
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: treasury-replicas
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: replica
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata:
  name: treasury-replicas
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: replica
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/component: replica
  ports:
  - name: http
    port: 8080
    targetPort: http
    protocol: TCP
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: treasury-replicas
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: replica
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
    gossip-price.io/template-hash: f4eae34ee10b470c
spec:
  replicas: 2
  revisionHistoryLimit: 2
  serviceName: treasury-replicas
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: replica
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
        image: ghcr.io/gossip-price/node:0.10.0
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
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: treasury-replicas
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: replica
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: replica
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: treasury-replicas
  namespace: prices
  labels:
    release: prometheus
    team: treasury
    app.kubernetes.io/component: replica
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price
      app.kubernetes.io/instance: treasury
      app.kubernetes.io/component: replica
  podTargetLabels:
  - app.kubernetes.io/instance
  - app.kubernetes.io/component
  podMetricsEndpoints:
  - port: http
    path: /metrics
    interval: 30s
---
apiVersion: batch/v1
kind: Job
metadata:
  name: treasury-migrate-54f40ac678
  namespace: prices
  labels:
    team: treasury
    app.kubernetes.io/component: migration
    app.kubernetes.io/instance: treasury
    app.kubernetes.io/managed-by: gossip-price-operator
    app.kubernetes.io/name: gossip-price
    app.kubernetes.io/part-of: gossip-price
  ownerReferences:
  - apiVersion: gossip-price.io/v1alpha1
    kind: PriceNetwork
    name: treasury
    uid: 7e0c2f4e-0000-4000-8000-000000000001
    controller: true
    blockOwnerDeletion: false
  annotations:
    example.com/cost-center: '4711'
spec:
  backoffLimit: 2147483647
  template:
    metadata:
      labels:
        team: treasury
        app.kubernetes.io/name: gossip-price
        app.kubernetes.io/instance: treasury
        app.kubernetes.io/component: migration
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
      - name: migrate
        image: ghcr.io/gossip-price/node:0.10.0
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
            cpu: 500m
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
          secretName: treasury-postgres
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
                  app.kubernetes.io/instance: treasury
                  app.kubernetes.io/component: migration
          - weight: 50
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: gossip-price
                  app.kubernetes.io/instance: treasury
                  app.kubernetes.io/component: migration
      serviceAccountName: treasury-nodes
      restartPolicy: OnFailure
      nodeSelector:
        pool: oracles
      tolerations:
      - key: dedicated
        value: oracles
        effect: NoSchedule
      priorityClassName: oracles
