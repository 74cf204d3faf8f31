"""Effect of the election period T_e on the motion."""
