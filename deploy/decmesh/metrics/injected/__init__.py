"""The faults that were requested for a run, and those that were applied."""
