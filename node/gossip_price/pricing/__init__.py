"""The rules that turn sources' quotes into a member's price and band, without I/O or a clock.

Read the modules in this order:

1. `quotes`: what a source can return.
2. `markets.table` and `markets.plan`: which sources each pair has, and how many it needs.
3. `dead_markets` and `resting_prices`: which quotes are usable. `unchanged` has their timers.
4. `aggregation`: the conversion of a quote, the median of a pair, and the product of components.
5. `endpoints`: the one quote of a contract with spare endpoints.
6. `combining`: the order of those steps.
7. `band`: the uncertainty of the result.
8. `price_check`: whether the result is too far from the last proven price.

`pool_median` turns the samples of a pool into one quote, before step 3.
`trace` decides nothing. It records these steps for `gossip-price explain`.
"""
