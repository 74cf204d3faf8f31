"""Fault plans, the scenario under test, and the claims and options that select them."""
