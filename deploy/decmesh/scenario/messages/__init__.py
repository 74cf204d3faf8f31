"""Errors and notes about a scenario file."""
