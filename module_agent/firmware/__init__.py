"""Deterministic board logic. It performs no I/O, and the tick is its only clock."""
