"""Adapter that runs a board program written for wire 1 in a current robot."""
