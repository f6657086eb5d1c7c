"""The HTTP server and what all routes share: limits, pacing, caching and errors."""
