# A network that does not depend on any one exchange. docs/guides/production.md deploys it.
# Before you apply it or add a pair, run:
#
#   gossip-price sources --cross-check -f examples/production.yaml
#
# Exchanges' terms may restrict the redistribution of their prices; see docs/run/sources.md.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: prices
spec:
  pairs: [BTC-USD, ETH-USD, SOL-USD]
  price:
    interval: 1m
    sources:
      # These have USD markets, and also supply the USDT-USD rate.
      - name: coinbase-exchange
      - name: kraken
      - name: bitstamp
      - name: cryptocom
      # These are quoted in USDT and converted.
      - name: binance
      - name: okx
      - name: kucoin
    minSources: 4 # a majority, so that a few sources cannot set a price during an outage
    maxDeviation: 5% # members disagree in a crash; see docs/run/sources.md#in-a-crash
  nodes:
    count: 4
  history:
    compactAfter: 6h # older prices take a fraction of the space and stay verifiable
    retention: 365d  # older prices are permanently deleted; daily candles are kept
  backup:
    schedule: "0 3 * * *" # daily dumps of the prices; keep the keys with `gossip-price backup`
    keep: 3
  postgres:
    managed:
      storage:
        size: 10Gi # ample for this network; see docs/run/storage.md before adding pairs or rounds
