"""Parameter studies: sweep, sample or optimise the values of a scenario."""
