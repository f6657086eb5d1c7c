# Merged into examples/network.yaml by `make kind FEED=simulated`: feed.yaml is the only source.
spec:
  price:
    sources:
      - name: feed
        url: http://feed.price-sources.svc:8080/v2/exchange-rates?currency={base}
        path: [data, rates, "{quote}"]
        simulated: true
