"""Terminal text for the results of a run."""
