# The assets of a lending market, modelled on Aave's Ethereum market. lending.py imitates the
# endpoint and its contracts. Each minSources is a majority of the exchanges that list the coin.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata: {name: prices}
spec:
  pairs:
    - {name: ETH-USD, minSources: 5}
    - {name: BTC-USD, minSources: 5}
    - {name: WBTC-USD, minSources: 4}
    - {name: LINK-USD, minSources: 6}
    - {name: AAVE-USD, minSources: 5}
    - {name: CRV-USD, minSources: 5}
    - {name: SKY-USD, minSources: 5}
    - {name: SNX-USD, minSources: 3}
    - {name: BAL-USD, minSources: 3}
    - {name: UNI-USD, minSources: 5}
    - {name: LDO-USD, minSources: 5}
    - {name: ENS-USD, minSources: 3}
    - {name: 1INCH-USD, minSources: 3}
    - {name: RPL-USD, minSources: 3}
    - {name: STG-USD, minSources: 3}
    - {name: KNC-USD, minSources: 3}
    - {name: FXS-USD, minSources: 2}
    - {name: XAUT-USD, minSources: 4}
    - {name: USDC-USD, minSources: 5}
    - {name: DAI-USD, minSources: 2}
    - {name: USDT-USD, minSources: 3}
    - {name: PYUSD-USD, minSources: 4}
    - {name: USDE-USD, minSources: 3}
    - {name: USDS-USD, minSources: 3}
    - {name: RLUSD-USD, minSources: 3}
    - {name: USDG-USD, minSources: 3}
    - WSTETH-USD
    - CBETH-USD
    - RETH-USD
    - WEETH-USD
    - OSETH-USD
    - ETHX-USD
    - RSETH-USD
    - EZETH-USD
    - TETH-USD
    - SDAI-USD
    - SUSDE-USD
    - EUSDE-USD
    - LBTC-USD
    - EBTC-USD
    - SYRUPUSDT-USD
    - PTUSDEMAY26-USD
    - PTSUSDEMAY26-USD
    - PTSRUSDEJUN-USD
    - PTUSDGMAY26-USD
    - MKR-USD
  price:
    interval: 1m
    maxDeviation: 5%
    minSources: 4
    derived:
      WSTETH-USD: [WSTETH-ETH, ETH-USD]
      CBETH-USD: [CBETH-ETH, ETH-USD]
      RETH-USD: [RETH-ETH, ETH-USD]
      WEETH-USD: [WEETH-ETH, ETH-USD]
      OSETH-USD: [OSETH-ETH, ETH-USD]
      ETHX-USD: [ETHX-ETH, ETH-USD]
      RSETH-USD: [RSETH-ETH, ETH-USD]
      EZETH-USD: [EZETH-ETH, ETH-USD]
      TETH-USD: [TETH-WSTETH, WSTETH-USD]
      SDAI-USD: [SDAI-DAI, DAI-USD]
      SUSDE-USD: [SUSDE-USDE, USDE-USD]
      EUSDE-USD: [EUSDE-USDE, USDE-USD]
      LBTC-USD: [LBTC-BTC, BTC-USD]
      EBTC-USD: [EBTC-BTC, BTC-USD]
      SYRUPUSDT-USD: [SYRUPUSDT-USDT, USDT-USD]
      PTUSDEMAY26-USD: [PTUSDEMAY26-USDE, USDE-USD]
      PTSUSDEMAY26-USD: [PTSUSDEMAY26-USDE, USDE-USD]
      PTSRUSDEJUN-USD: [PTSRUSDEJUN-USDE, USDE-USD]
      PTUSDGMAY26-USD: [PTUSDGMAY26-USDG, USDG-USD]
      MKR-USD: [MKR-SKY, SKY-USD]
    sources:
      - coinbase-exchange
      - kraken
      - bitstamp
      - cryptocom
      - binance
      - okx
      - kucoin
      - bybit
      - bitget
      - gate
      - name: rpc
        url: https://rpc/
        chain:
          id: 1
          markets:
            - pair: WSTETH-ETH
              call: {address: "0x0000000000000000000000000000000000000100", function: getRate(), decimals: 18}
            - pair: CBETH-ETH
              call: {address: "0x0000000000000000000000000000000000000101", function: getRate(), decimals: 18}
            - pair: RETH-ETH
              call: {address: "0x0000000000000000000000000000000000000102", function: getRate(), decimals: 18}
            - pair: WEETH-ETH
              call: {address: "0x0000000000000000000000000000000000000103", function: getRate(), decimals: 18}
            - pair: OSETH-ETH
              call: {address: "0x0000000000000000000000000000000000000104", function: getRate(), decimals: 18}
            - pair: ETHX-ETH
              call: {address: "0x0000000000000000000000000000000000000105", function: getRate(), decimals: 18}
            - pair: RSETH-ETH
              call: {address: "0x0000000000000000000000000000000000000106", function: getRate(), decimals: 18}
            - pair: EZETH-ETH
              call: {address: "0x0000000000000000000000000000000000000107", function: getRate(), decimals: 18}
            - pair: TETH-WSTETH
              call: {address: "0x0000000000000000000000000000000000000108", function: getRate(), decimals: 18}
            - pair: SDAI-DAI
              call: {address: "0x0000000000000000000000000000000000000109", function: getRate(), decimals: 18}
            - pair: SUSDE-USDE
              call: {address: "0x0000000000000000000000000000000000000110", function: getRate(), decimals: 18}
            - pair: EUSDE-USDE
              call: {address: "0x0000000000000000000000000000000000000111", function: getRate(), decimals: 18}
            - pair: LBTC-BTC
              call: {address: "0x0000000000000000000000000000000000000112", function: getRate(), decimals: 18}
            - pair: EBTC-BTC
              call: {address: "0x0000000000000000000000000000000000000113", function: getRate(), decimals: 18}
            - pair: SYRUPUSDT-USDT
              call: {address: "0x0000000000000000000000000000000000000114", function: getRate(), decimals: 18}
            - pair: PTUSDEMAY26-USDE
              call: {address: "0x0000000000000000000000000000000000000115", function: getRate(), decimals: 18}
            - pair: PTSUSDEMAY26-USDE
              call: {address: "0x0000000000000000000000000000000000000116", function: getRate(), decimals: 18}
            - pair: PTSRUSDEJUN-USDE
              call: {address: "0x0000000000000000000000000000000000000117", function: getRate(), decimals: 18}
            - pair: PTUSDGMAY26-USDG
              call: {address: "0x0000000000000000000000000000000000000118", function: getRate(), decimals: 18}
            - pair: MKR-SKY
              call: {address: "0x0000000000000000000000000000000000000119", function: getRate(), decimals: 18}
