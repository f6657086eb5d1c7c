apiVersion: v2
name: gossip-price
description: Kubernetes operator and PriceNetwork CRD for signed price oracle networks
type: application
version: 0.10.0
appVersion: 0.10.0
# The CRD uses CEL validation rules, which are stable since Kubernetes 1.29.
kubeVersion: ">=1.29.0-0"
keywords: [oracle, prices, libp2p, operator]
