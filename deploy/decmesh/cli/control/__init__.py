"""Commands that act on a running robot."""
