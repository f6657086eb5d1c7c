"""Read the samples from which `pricing.pool_median` prices a `pool` market.

`sampler` decides when to read them, and `window` reads and keeps them. `block_times` finds a
period's blocks, `kinds` decodes a pool's state, and `reader` sends the requests. `description` has
what `gossip-price sources` shows.
"""
