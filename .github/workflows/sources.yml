name: sources
on:
  schedule:
    - cron: "17 5 * * *"
  workflow_dispatch:

permissions:
  contents: read

# These jobs detect drift at the real exchanges. No test suite contacts them.
jobs:
  cross-check:
    runs-on: ubuntu-26.04
    timeout-minutes: 20
    env:
      # A failure of one of these fails the job. The other presets are only compared when they
      # respond: Bybit blocks US addresses, Upbit's USDT markets are often stale, and the
      # aggregators' keyless limits are shared with other users of the runner's address.
      GP_SOURCES: coinbase,coinbase-exchange,kraken,binance,bitstamp,okx,bitget,gate,mexc,htx,kucoin,cryptocom,bitfinex,gemini
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make .venv/.ready
      - name: Endpoints for one market
        run: .venv/bin/gossip-price sources --cross-check --pairs ETH-USD
      - name: Endpoints for all markets
        if: ${{ !cancelled() }}
        run: .venv/bin/gossip-price sources --cross-check --pairs BTC-USD,ETH-USD,SOL-USD
      - name: Symbols that differ between exchanges
        if: ${{ !cancelled() }}
        env: { GP_SOURCES: "coinbase,kraken" }
        run: >-
          .venv/bin/gossip-price sources --cross-check
          --pairs JUP-USD,MNT-USD,RON-USD,CELO-USD,DYDX-USD,DOGE-USD,ATOM-USD,ALGO-USD,PAXG-USD

  symbols:
    runs-on: ubuntu-26.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make check-symbols
