"""The integer limits of the compact link frame."""

AGE_NONE = 255
"""The age of a tick that is absent, or at least this old."""
INCARNATION_MAX, EPOCH_MAX, ROUND_MAX, CANDIDATE_MAX = 2**16 - 1, 2**24 - 1, 255, 255
