"""The PostgreSQL fixtures of the integration tests."""

from integration.conftest import empty_url, place, postgres_server

__all__ = ["empty_url", "place", "postgres_server"]
