"""The evidence: a member's local, unsigned record of what it saw in each round."""
