"""Simulation of a recorded run, to regenerate its frames and to verify it."""
