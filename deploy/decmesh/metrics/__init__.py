"""Numbers and warnings computed from a recorded run."""
