"""The PriceNetwork spec: its sections, their validation, and its warnings and sizes."""
