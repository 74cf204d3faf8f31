"""Predictions for links, buses and elections that need no model of the body."""
