"""Measured delay and loss, read from files and converted to link events."""
