"""The motion of the body, and the ways in which it can lose its posture."""
