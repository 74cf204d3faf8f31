"""The search for servo gains, and the verification that a robot stands with them."""
