"""Consensus rounds and latency on arbitrary network graphs, measured without a plant."""
