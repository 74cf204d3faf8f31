"""The further simulations that a verdict needs."""
