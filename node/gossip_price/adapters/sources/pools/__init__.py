"""Read the samples from which `pricing.pool_median` prices a `pool` market.

`sampler` gives a round its quotes, and `follower` reads ahead between rounds, as `pacing` allows.
`window` keeps the samples, `block_times` finds their blocks, and `past_state` reads a block and
checks the endpoint's answer. `kinds` decodes a pool's state, and `reader` sends the requests.
`description` has what `gossip-price sources` shows.
"""
