"""The search for gains, and the verification that a robot stands with them."""
