"""A node's `GP_*` settings, and the price source that they configure."""
