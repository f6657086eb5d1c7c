# Merged into examples/network.yaml by `make kind`, so that the first price takes seconds.
spec:
  price:
    interval: 15s
  consensus:
    settle: 5s
