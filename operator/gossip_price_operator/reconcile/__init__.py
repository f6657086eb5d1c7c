"""One reconciliation of a PriceNetwork: read, plan, apply and report."""
