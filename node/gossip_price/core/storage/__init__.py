"""Decides when this member writes settled reports to the database, and checks what is stored."""
