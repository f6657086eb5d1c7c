apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata: {name: released}
spec:
  pairs:
    - {name: BTC-USD, decimals: 2}
    - {name: ETH-USD, minPrice: "100.5", maxPrice: 100000}
  price: {interval: 5s}
  consensus: {settle: 7s}
