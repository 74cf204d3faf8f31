"""Interpretations of the paper, with its missing parameters fitted to its published results."""
