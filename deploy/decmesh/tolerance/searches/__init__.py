"""Searches for the limits of a robot and for counterexamples to its claims."""
