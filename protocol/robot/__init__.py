"""The robot's data model: scenario, commands, sensors, states, clocks and seeded randomness."""
