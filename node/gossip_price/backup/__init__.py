"""Back up a network that runs on Kubernetes, and restore it."""
