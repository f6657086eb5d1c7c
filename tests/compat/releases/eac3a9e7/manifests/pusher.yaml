# Submits prices to a contract on an EVM chain. docs/reference/operator.md#pushers shows how to deploy the
# contract and create the Secret.
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata:
  name: eth-usd
spec:
  pairs: [ETH-USD]
  pushers:
    - name: base
      contract: "0x5FbDB2315678afecb367f032d93F642f64180aa3" # printed by gossip-price deploy
      chainId: 8453
      rpcUrlSecret: {name: base-pusher, key: url}
      walletSecret: {name: base-pusher, key: wallet.key}
      deviation: 0.5%
      heartbeat: 1h
