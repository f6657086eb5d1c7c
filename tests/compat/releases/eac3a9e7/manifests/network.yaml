# A price network: four nodes that agree on the price of ether every ten minutes.
#
#   make run ARGS='-f examples/network.yaml --data data-eth-usd'    # locally
#   kubectl apply -f examples/network.yaml                          # in a cluster with the operator
#
# Omitted fields have defaults, which docs/reference/configuration.md lists.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: eth-usd
spec:
  pairs:
    - ETH-USD          # one signature per member and round covers all pairs
  price:
    interval: 10m      # one price every ten minutes
    sources:
      - name: coinbase # docs/run/sources.md lists other presets; everything.yaml has a custom source
  consensus:
    settle: 30s        # wait this long after the last new signature before storing a price
    # minimumSigners defaults to the smallest safe threshold: 3 of these 4 nodes.
  nodes:
    count: 4
  transport: PyLibp2p  # the libp2p package; omit for the faster built-in one (docs/run/networking.md)
