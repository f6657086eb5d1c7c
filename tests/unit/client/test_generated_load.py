"""The promises of `latest` for generated networks, faults and loads, in simulated time."""

import pytest

from gossip_price.client import ClientError
from support.client.simulated_service import BANDED, UNPRICED, Service, generate


@pytest.mark.parametrize("seed", range(24))
def test_calls_get_recent_prices_from_few_requests(seed):
    scenario = generate(seed)
    service = Service(scenario)
    trace = service.run()
    # Only a busy program may get a price from a request that preceded its call.
    shared_s = 1 if scenario.calls_per_s > 4 else 0
    assert trace.calls
    for call in trace.calls:
        if call.pair == UNPRICED:
            assert isinstance(call.result, ClientError)
            continue
        assert (call.result.pair, call.result.price) == (call.pair, 1)
        assert call.result.round >= service.find_newest_round(call.began_s - shared_s)
        assert (call.result.band is not None) == (call.pair == BANDED)
    # Four a second and the burst, and while pairs are new one more a second for each 100.
    per_s = 4 + (len(scenario.pairs) + 99) // 100
    for first, began_s in enumerate(trace.requests):
        for count, ended_s in enumerate(trace.requests[first:], 1):
            assert count <= 5 + per_s * (ended_s - began_s)
