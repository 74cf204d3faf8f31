"""Figures of a run, and the drawing helpers that all figures share."""
