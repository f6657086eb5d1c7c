"""Why a source has no usable quote, or a pair no price."""

from __future__ import annotations

from enum import StrEnum, auto


class Reason(StrEnum):
    """The values are metric labels, and appear in the API, the log and the stored evidence."""

    # The request
    CREDENTIAL = auto()
    RATE_LIMIT = auto()
    REQUEST = auto()
    CONNECTION = auto()
    PROTOCOL = auto()
    TIMEOUT = auto()
    THROTTLED = auto()
    HTTP_2XX = auto()
    REDIRECT = auto()
    HTTP_4XX = auto()
    HTTP_429 = auto()
    HTTP_5XX = auto()
    RPC = auto()
    WRONG_CHAIN = auto()

    # A stream
    FLOOD = auto()
    SILENT = auto()

    # The response
    TOO_LARGE = auto()
    ENCODING = auto()
    INVALID_JSON = auto()
    MISSING_PATH = auto()
    UNLISTED = auto()
    WRONG_PAIR = auto()
    NOT_A_NUMBER = auto()
    NOT_FINITE = auto()
    TOO_LONG = auto()
    ZERO = auto()
    NEGATIVE = auto()
    BAD_TIME = auto()
    AHEAD = auto()

    # The market
    STALE = auto()
    ILLIQUID = auto()
    OUTLIER = auto()
    OUT_OF_RANGE = auto()

    # The pair
    NO_RATE = auto()
    TOO_FEW_SOURCES = auto()
    JUMP = auto()
    EDIT = auto()
    HALTED = auto()
    CLOSED = auto()

    # The node's configuration
    SETTINGS = auto()
    MANIFEST = auto()
    NO_SOURCE = auto()
