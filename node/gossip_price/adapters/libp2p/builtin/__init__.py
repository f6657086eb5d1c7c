"""The built-in libp2p stack on asyncio: Noise, yamux, gossipsub and the DHT."""
