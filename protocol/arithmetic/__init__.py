"""Elementary functions of the simulation: the platform's libm, or portable ones."""
