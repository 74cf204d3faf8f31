"""The events that make a run fail, found by repeating it with fewer and shorter ones."""
