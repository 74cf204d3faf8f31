"""Fault search: the shortest outages, lowest loss rates and fault combinations that fail a run."""
