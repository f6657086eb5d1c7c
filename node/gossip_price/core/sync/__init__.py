"""Recovery of the reports and signatures that gossip did not deliver."""
