"""Trials: runs of fault plans, their worker pool and their budget."""
