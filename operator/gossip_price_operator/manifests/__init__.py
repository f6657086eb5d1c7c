"""Generates the CRD, the RBAC rules and the alert rule files."""
