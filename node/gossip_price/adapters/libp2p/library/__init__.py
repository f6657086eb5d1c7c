"""The libp2p transport on the `libp2p` package (py-libp2p). Import `transport` first.

    transport.py     selects this stack         library_import.py  isolates the library's logging
    host.py          Noise, swarm, identify     guest.py           trio on asyncio, CPU limits
      tcp.py           TCP connection           negotiation.py     multistream-select
      session.py       Yamux connection         stream.py          Yamux stream
    gossip.py        Pubsub and its streams     router.py          GossipSub with our forwarding
    dht.py           Kademlia peer discovery

See `docs/development/py-libp2p.md` for the design and the resource limits.
"""
