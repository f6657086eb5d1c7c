"""`gossip-price push`: reads verified prices from nodes and keeps a contract up to date."""
