"""Price history: recent prices from memory and the journal, and older ones from Postgres."""

from gossip_price.readmodel.archive.archive import (
    PAGE_MAX,
    Archive,
    InvalidRowError,
    OlderUnavailableError,
    Page,
)
from gossip_price.readmodel.archive.epochs import KnownEpochs
from gossip_price.readmodel.archive.found import FoundPrice, HistoryRow
from gossip_price.readmodel.archive.gaps import Gaps
from gossip_price.readmodel.archive.latest import LatestSearch, ProvenSearch
from gossip_price.readmodel.archive.proven import (
    Position,
    ProvenPrices,
    ProvenReport,
    TooManyStreamsError,
)
from gossip_price.readmodel.archive.recent import RecentPrices
from gossip_price.readmodel.archive.replay import Replay
from gossip_price.readmodel.archive.settled import SettledReport

__all__ = [
    "PAGE_MAX",
    "Archive",
    "FoundPrice",
    "Gaps",
    "HistoryRow",
    "InvalidRowError",
    "KnownEpochs",
    "LatestSearch",
    "OlderUnavailableError",
    "Page",
    "Position",
    "ProvenPrices",
    "ProvenReport",
    "ProvenSearch",
    "RecentPrices",
    "Replay",
    "SettledReport",
    "TooManyStreamsError",
]
