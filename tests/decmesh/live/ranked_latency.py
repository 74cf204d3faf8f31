"""The percentiles of latency by nearest rank, without the product's code."""

from math import ceil

SHARES = {"p50": 0.5, "p99": 0.99, "max": 1.0}


def ranked(agreed_ms, epochs):
    """Rank the epochs without agreement as infinite, which JSON has as None."""
    if not len(agreed_ms):
        return None
    ordered = sorted(agreed_ms) + [None] * (epochs - len(agreed_ms))
    return {name: ordered[ceil(share * len(ordered)) - 1] for name, share in SHARES.items()}
