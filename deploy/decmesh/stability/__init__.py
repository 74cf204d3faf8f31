"""Linear stability analysis of a scenario's closed loop, with gain and delay margins."""
