"""Experiments that aggregate many runs: consensus, posture and parameter studies."""
