"""The searches for gains and remedies, and the verification that a robot stands with them."""
