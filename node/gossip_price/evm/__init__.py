"""Access to EVM chains: calldata, compiled contracts, JSON-RPC, the wallet and deployments."""
