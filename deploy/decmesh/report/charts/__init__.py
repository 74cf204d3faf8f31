"""Matplotlib charts for the report."""
