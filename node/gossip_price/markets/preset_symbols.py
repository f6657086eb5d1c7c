"""What currency symbols mean at each preset.

A symbol denotes the asset that most large exchanges list under it. A national currency's code that
is also a well-known token denotes the token as a base and the currency as a quote.
tests/golden/venues/README.md lists the evidence, and `make check-symbols` compares it with ccxt.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

#: Codes that denote a token as a base and a national currency as a quote.
TOKENS_AND_CURRENCIES: Final = ("BOB", "DOP", "GEL", "MNT", "RON", "SCR", "SOS", "TOP")
#: Codes that always denote a national currency, although minor tokens use them too.
_CURRENCIES: Final = ("ALL", "AMD", "BDT", "BYN", "CAD", "ISK", "MAD", "MOP", "PEN", "TTD")
#: Current and former symbols of one asset. Both stay valid, whichever an exchange uses.
_RENAMED: Final = ("GRAM", "TON")
#: For exchanges not known to have renamed it. While they list TON, their GRAM may be another token.
_EITHER_NAME: Final = dict.fromkeys(_RENAMED, "TON|GRAM")

#: Each exchange's own symbols. `A|B` lists alternatives in order of preference.
ALIASES: Final[Mapping[str, Mapping[str, str]]] = {
    "coinbase": {
        "BASED": "BASED1", "BOB": "BOBBOB", "CELO": "CGLD", "CORE": "CORECHAIN",
        "DYDX": "COSMOSDYDX", "EDGE": "EDGEX", "FUN": "FUN1", "GRAM": "TON", "JUP": "JUPITER",
        "LIT": "LIGHTER", "MNT": "MANTLE", "RON": "RONIN", "USDP": "PAX", "USTC": "UST",
        "VELODROME": "VELO",
    },
    "kraken": {
        "BDX": "BELDEX", "BTC": "XBT", "DOGE": "XDG", "EDGE": "EDGEX", "GRAM": "TON",
        "LIT": "LIGHTER", "LUNA": "LUNA2", "LUNC": "LUNA", "NFT": "APENFT", "REP": "REPV2",
        "USTC": "UST", "XNO": "NANO",
    },
    "binance": {
        "BEAM": "BEAMX", "BROCCOLI": "BROCCOLI714", "BTT": "BTTC", "RON": "RONIN", "TON": "GRAM",
    },
    "bitstamp": {"USDP": "PAX", **_EITHER_NAME},
    "okx": {"TON": "GRAM"},
    "bybit": {"BABY": "BABY1", "NEIRO": "NEIROCTO", "TON": "GRAM"},
    "bitget": {"AI": "AIGENSYN", "NEIRO": "NEIROCTO", "RON": "RONIN", **_EITHER_NAME},
    "gate": {
        "AI": "AIGENSYN", "AXL": "WAXL", "BEAM": "BEAMX", "EDGE": "EDGEX", "ELON": "DOGELONMARS",
        "GTC": "GITCOIN", "QI": "BENQI", "TST": "TSTBSC", "XNO": "NANO",
        # While Gate listed TONCOIN, its TON was another token.
        **dict.fromkeys(_RENAMED, "TONCOIN|TON|GRAM"),
    },
    "mexc": {
        "ALT": "ALTLAYER", "AXL": "WAXL", "BEAM": "BEAMX", "FLUX": "FLUX1|FLUX",
        "GAS": "GASNEO", "GMT": "STEPN", "NEIRO": "NEIROCTO", "PAXG": "GOLD(PAXG)",
        "QI": "BENQI", "XAUT": "GOLD(XAUT)", **_EITHER_NAME,
    },
    "htx": {
        "ACT": "ACTSOL", "BEAM": "BEAMX", "MON": "MONAD", "PNT": "XPNT", "PRO": "PROPY",
        "RON": "RONIN", "XNO": "NANO", **_EITHER_NAME,
    },
    "kucoin": {
        "ACE": "KACE", "ACT": "ACTSOL", "ALT": "KALT", "ARC": "ARCSOL", "AXL": "WAXL",
        "BEAT": "KBEAT", "BSV": "BCHSV", "GALA": "GALAX", "GRAM": "GRAM|TON", "META": "METADAO",
        "NEIRO": "NEIROCTO", "RED": "REDSTONE", "RON": "RONIN", "TON": "GRAM|TON", "TST": "TSTBSC",
        "WAXP": "WAX",
    },
    "cryptocom": {
        "AI": "AIGENSYN", "BEAM": "BEAMX", "LIT": "LIGHTER", "LUNA": "LUNA2", "RON": "RONIN",
        "SCR": "SCROLL", **_EITHER_NAME,
    },
    "upbit": {"MET": "MET2"},
    "bitfinex": {
        "ALGO": "ALG", "AMPL": "AMP", "ATOM": "ATO", "BCH": "BCHN", "DASH": "DSH", "EURS": "EUS",
        "EURT": "EUT", "GRAM": "TON", "GT": "GTX", "HTX": "HTXDAO", "IOTA": "IOT", "IQ": "IQX",
        "J": "JXX", "LIF3": "LIFIII", "LUNA": "LUNA2", "LUNC": "LUNA", "MANA": "MNA",
        "NFT": "APENFT", "OP": "OPX", "PNT": "EDO", "QTUM": "QTM", "RBTC": "RBT", "SCR": "SCROLL",
        "STORJ": "STJ", "TUSD": "TSD", "USDC": "UDC", "USDP": "PAX", "USDT": "UST",
        "USTC": "TERRAUST", "VSYS": "VSY", "WAXP": "WAX", "WBT": "WHBT", "WBTC": "WBT",
        "XEC": "BCHABC",
    },
    "gemini": {"LUNC": "LUNA", **_EITHER_NAME},
}  # fmt: skip

#: Symbols (`X`), bases (`X-*`), quotes (`*-X`) and pairs that an exchange uses for something else.
_CONFLICTS: Final[Mapping[str, Mapping[str, str]]] = {
    "coinbase": {
        "DOP-*": "the Dominican peso",
        "ERN": "a delisted token",
        "GEL-*": "the Georgian lari",
        "QUICK": "the token before its redenomination",
        "SCR-*": "the Seychellois rupee",
        "SOS-*": "the Somali shilling",
        "SUP": "a token other than Superp",
        "TOP-*": "the Tongan pa'anga",
    },
    "kraken": {"*-TUSD": "a USD market", "U": "Union", "USDTZ": "Tether"},
    "binance": {
        "AD-AEUR": "ADA-EUR",
        "AI": "Sleepless AI",
        "FUN": "FUNToken",
        "GAL-AEUR": "GALA-EUR",
        "USD-TUSD": "USDT-USD",
    },
    "bitstamp": {"UST": "TerraClassicUSD"},
    "bybit": {"*-MNT": "Mantle"},
    "gate": {"BIFI": "BitcoinFile", "UP": "Unitas"},
    "htx": {"AI": "Sleepless AI", "BIFI": "BitcoinFile", "GTC": "Game.com"},
    "kucoin": {"BIFI": "BiFi"},
    "upbit": {"META": "Metadium", "TON": "Tokamak Network"},
    "bitfinex": {
        "DOG": "a million DOGE",
        "FUN": "FUNToken",
        "XCH": "CryptoFranc",
        "YGG": "YEED",
        "ZBT": "the ZB token",
    },
    "gemini": {
        "BTCG-USD": "BTC-GUSD",
        "ETHG-USD": "ETH-GUSD",
        "PAX-GUSD": "PAXG-USD",
        "UST": "TerraClassicUSD",
    },
}
#: Symbols of minor tokens whose recorded price differed from other exchanges' by a factor of two.
_OTHER_TOKENS: Final[Mapping[str, tuple[str, ...]]] = {
    "bitfinex": ("VEE", "XCAD"),
    "gate": ("CUBE", "REVO", "STC"),
    "htx": ("SOC", "SOUL", "UNQ"),
    "kucoin": ("MC", "STC"),
    "mexc": ("ATP", "BULL", "DFI", "FREE", "GFI", "HERO", "TITAN"),
    "okx": ("ELT", "TRADE"),
}

#: Kraken prefixes its oldest assets with X or Z, but only in the keys of pairs of two such assets.
_KRAKEN_LEGACY: Final = (
    "XETC", "XETH", "XLTC", "XMLN", "XREP", "XXBT", "XXDG", "XXLM", "XXMR", "XXRP", "XZEC",
    "ZAUD", "ZCAD", "ZEUR", "ZGBP", "ZJPY", "ZUSD",
)  # fmt: skip
#: The keys under which Kraken may return a market instead of the requested name.
KRAKEN_KEYS: Final = (
    ("USDTUSD", "USDTZUSD"),
    *((base[1:] + quote[1:], base + quote) for base in _KRAKEN_LEGACY for quote in _KRAKEN_LEGACY),
)

#: Aggregators list many assets under one symbol, so they are queried by id.
ASSET_IDS: Final[Mapping[str, Mapping[str, str]]] = {
    "coingecko": {
        "AAVE": "aave", "ADA": "cardano", "ALGO": "algorand", "AMP": "amp-token", "APT": "aptos",
        "ARB": "arbitrum", "ATOM": "cosmos", "AVAX": "avalanche-2", "AXS": "axie-infinity",
        "BCH": "bitcoin-cash", "BNB": "binancecoin", "BSV": "bitcoin-cash-sv", "BTC": "bitcoin",
        "CELO": "celo", "CHZ": "chiliz", "COMP": "compound-governance-token", "CORE": "coredaoorg",
        "CRV": "curve-dao-token", "DAI": "dai", "DASH": "dash", "DOGE": "dogecoin",
        "DOT": "polkadot", "DYDX": "dydx-chain", "ENA": "ethena", "ETC": "ethereum-classic",
        "ETH": "ethereum", "FIL": "filecoin", "GRAM": "the-open-network", "GRT": "the-graph",
        "HBAR": "hedera-hashgraph", "HYPE": "hyperliquid", "ICP": "internet-computer",
        "INJ": "injective-protocol", "JUP": "jupiter-exchange-solana", "LDO": "lido-dao",
        "LINK": "chainlink", "LIT": "lighter", "LTC": "litecoin", "LUNA": "terra-luna-2",
        "LUNC": "terra-luna", "MANA": "decentraland", "MNT": "mantle", "NEAR": "near",
        "OP": "optimism", "PAXG": "pax-gold", "PEPE": "pepe", "POL": "polygon-ecosystem-token",
        "PYUSD": "paypal-usd", "RON": "ronin", "S": "sonic-3", "SAND": "the-sandbox",
        "SEI": "sei-network", "SHIB": "shiba-inu", "SNX": "havven", "SOL": "solana",
        "STETH": "staked-ether", "SUI": "sui", "TIA": "celestia", "TON": "the-open-network",
        "TRX": "tron", "TUSD": "true-usd", "UNI": "uniswap", "USDC": "usd-coin",
        "USDE": "ethena-usde", "USDT": "tether", "USTC": "terrausd", "WBT": "whitebit",
        "WBTC": "wrapped-bitcoin", "WSTETH": "wrapped-steth", "XAUT": "tether-gold",
        "XLM": "stellar", "XMR": "monero", "XRP": "ripple", "XTZ": "tezos", "ZEC": "zcash",
        "ZETA": "zetachain",
    },
    "coinmarketcap": {
        "AAVE": "7278", "ADA": "2010", "ALGO": "4030", "AMP": "6945", "APT": "21794",
        "ARB": "11841", "ATOM": "3794", "AVAX": "5805", "AXS": "6783", "BCH": "1831", "BNB": "1839",
        "BSV": "3602", "BTC": "1", "CELO": "5567", "CHZ": "4066", "COMP": "5692", "CORE": "23254",
        "CRV": "6538", "DAI": "4943", "DASH": "131", "DOGE": "74", "DOT": "6636", "DYDX": "28324",
        "ENA": "30171", "ETC": "1321", "ETH": "1027", "FIL": "2280", "GRAM": "11419", "GRT": "6719",
        "HBAR": "4642", "HYPE": "32196", "ICP": "8916", "INJ": "7226", "JUP": "29210",
        "LDO": "8000", "LINK": "1975", "LIT": "39125", "LTC": "2", "LUNA": "20314", "LUNC": "4172",
        "MANA": "1966", "MNT": "27075", "NEAR": "6535", "OP": "11840", "PAXG": "4705",
        "PEPE": "24478", "POL": "28321", "PYUSD": "27772", "RON": "14101", "S": "32684",
        "SAND": "6210", "SEI": "23149", "SHIB": "5994", "SNX": "2586", "SOL": "5426",
        "STETH": "8085", "SUI": "20947", "TIA": "22861", "TON": "11419", "TRX": "1958",
        "TUSD": "2563", "UNI": "7083", "USDC": "3408", "USDE": "29470", "USDT": "825",
        "USTC": "7129", "WBTC": "3717", "WSTETH": "12409", "XAUT": "5176", "XLM": "512",
        "XMR": "328", "XRP": "52", "XTZ": "2011", "ZEC": "1437", "ZETA": "21259",
    },
}  # fmt: skip


def list_conflicts(exchange: str) -> dict[str, str]:
    """Return what each symbol or pair denotes at `exchange`, for those that must not be requested.

    This includes the exchange's own symbols: WBT is not WhiteBIT where it stands for WBTC.
    """
    aliases = ALIASES[exchange]
    conflicts = {
        theirs: ours
        for ours, spellings in aliases.items()
        for theirs in spellings.split("|")
        if theirs not in aliases and theirs not in _RENAMED
    }
    if exchange != "coinbase":
        conflicts |= {f"{code}-*": "a token" for code in _CURRENCIES}
    conflicts |= dict.fromkeys(_OTHER_TOKENS.get(exchange, ()), "another token")
    return conflicts | dict(_CONFLICTS.get(exchange, {}))
