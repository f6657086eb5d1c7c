"""The operator's process: start-up, leader election, watches, probes and metrics."""
