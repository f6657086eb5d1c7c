# A network for Pyth consumers: short rounds, and a band that says how uncertain each price is.
# docs/guides/replace-an-oracle.md shows how to deploy the contracts.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: pyth
spec:
  pairs:
    - {name: ETH-USD, band: true}
  price:
    interval: 5s # Pyth's pusher exits after 30 s without a new price
    minSources: 4
    maxDeviation: 5% # in a crash, members agree on the edges less closely than on the price
    sources: # five or more, so that one faulty source cannot widen the band
      - name: coinbase-exchange
      - name: kraken
      - name: bitstamp
      - name: cryptocom
      - name: gemini
  consensus:
    settle: 2s
  nodes:
    count: 4
