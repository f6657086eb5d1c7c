"""The OpenAPI document and the schemas of the responses."""
