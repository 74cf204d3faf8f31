"""Rigid-body dynamics: segments, joint constraints, the support and disturbances."""
