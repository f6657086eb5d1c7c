# Combines exchanges with Ethereum contracts. Replace the URLs with two providers' JSON-RPC
# endpoints. With 10-minute rounds, a member sends each about 13,000 requests a month.
# docs/run/sources.md describes what on-chain prices can and cannot be trusted for.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: prices
spec:
  pairs:
    - {name: ETH-USD, sources: [kraken, coingecko, ethereum]}
    - {name: STETH-USD, sources: [coingecko, coinmarketcap, okx]}
    - {name: USDC-USD, sources: [kraken, coingecko, coinmarketcap]}
    # Naming the sources keeps an exchange's market price out of a contract's rate.
    - {name: WSTETH-STETH, sources: [ethereum, spare], minSources: 1}
    - {name: RETH-ETH, sources: [ethereum, spare], minSources: 1}
    - {name: CRVUSD-USDC, sources: [ethereum, spare], minSources: 1}
    - WSTETH-USD
    - RETH-USD
    - CRVUSD-USD
  price:
    minSources: 2
    derived:
      WSTETH-USD: [WSTETH-STETH, STETH-USD]
      RETH-USD: [RETH-ETH, ETH-USD]
      CRVUSD-USD: [CRVUSD-USDC, USDC-USD]
    sources:
      - name: kraken
      - name: okx
      - name: coingecko
      - name: coinmarketcap
      - name: ethereum
        # If the URL contains an API key, write {key} in its place and set `urlKey`.
        url: https://rpc.example.com
        quotes: {USD: USDC} # ETH-USD is ETH-USDC times the other sources' USDC-USD
        chain: &contracts
          id: 1
          maxBlockAge: 1m
          markets:
            - pair: ETH-USDC
              uniswapV3:
                pool: "0x88e6A0c2dDD26FEEb64F039a2c41296FcB3f5640"
                base: "0xC02aaA39b223FE8D0A0e5C4F27eAD9083C756Cc2"
                quote: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
                window: 30m
                minLiquidity: "1000000000000000000"
            - pair: WSTETH-STETH
              call:
                address: "0x7f39C581F595B53c5cb19bD0b3f8dA6c935E2Ca0"
                function: stEthPerToken()
                decimals: 18
            - pair: RETH-ETH # the ether that backs one staking token
              call:
                address: "0xae78736Cd615f374D3085123A210448E74Fc6393"
                function: getExchangeRate()
                decimals: 18
            - pair: CRVUSD-USDC # a Curve pool's moving average of its second coin in its first
              call:
                address: "0x4DEcE678ceceb27446b35C672dC7d61F30bAD69E"
                function: price_oracle()
                decimals: 18
      - name: spare
        url: https://rpc.example.org
        chain: *contracts
