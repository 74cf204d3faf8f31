"""The spool: an append-only log of raw frames, written during a run."""
