"""The system clock's rounding."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from gossip_price.adapters import clock


@pytest.mark.parametrize("offset_ns", [1_800_000_000_000_500_000, 1_800_000_000_000_000_001])
def test_the_offset_is_constant_and_wall_time_is_never_early(
    offset_ns: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    offsets = set()
    for mono_ns in range(5_000_000, 8_000_000, 70_001):
        wall_ns = mono_ns + offset_ns
        fixed = SimpleNamespace(time_ns=wall_ns.__int__, monotonic_ns=mono_ns.__int__)
        monkeypatch.setattr(clock, "time", fixed)
        now = clock.SystemClock().now()
        assert now.mono_ms == mono_ns // 1_000_000
        assert 0 <= wall_ns // 1_000_000 - now.wall_ms <= 1
        offsets.add(now.wall_ms - now.mono_ms)
    assert len(offsets) == 1
