# A price network: four nodes that agree on the price of ether every ten minutes.
#
#   make run ARGS='-f examples/network.yaml --data data-eth-usd'    # on this machine
#   kubectl apply -f examples/network.yaml                          # where the operator runs
#
# Every field that is left out has a default; docs/configuration.md lists them all.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: eth-usd
spec:
  pairs:
    - ETH-USD          # any number of them costs one signature a round
  price:
    interval: 10m      # one price every ten minutes
    sources:
      - name: coinbase # also kraken, okx and more (docs/sources.md), or your own: see everything.yaml
  consensus:
    settle: 30s        # stored this long after the last new signature
    # minimumSigners is left out: the smallest safe number is derived, 3 of these 4 nodes.
  nodes:
    count: 4
