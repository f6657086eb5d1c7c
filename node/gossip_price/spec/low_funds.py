"""The level of low funds, which the health URL of a pusher and its Prometheus alerts share."""

from typing import Final

#: A wallet is low on funds if it can pay for fewer updates than this at the fee limit.
UPDATES_LEFT_MIN: Final = 100
