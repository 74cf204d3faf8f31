"""Realtime operation: the firmware runs on its own clock and never waits for a peer."""
