"""The types of the API's responses, whose docstrings become the OpenAPI descriptions.

Handlers build these types, so mypy checks each field against the published schema; `prices` says
where they do not. The evidence is in `formats.evidence`. The status is in
`network.status_response`, because the operator reads it.
"""
