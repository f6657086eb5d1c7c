"""The types of the API's responses, whose docstrings become the OpenAPI descriptions.

Handlers build these types, so mypy checks them against the published schema. The one exception is
described in `prices`. The status is in `network.status_response`, because the operator reads it.
"""
