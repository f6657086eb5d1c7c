"""Requests to the Kubernetes API, to nodes and to pushers."""
