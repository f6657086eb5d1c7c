"""The OpenAPI document. Its schemas are generated from the types in `formats.responses`."""
