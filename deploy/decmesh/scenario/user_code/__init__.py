"""The controllers, election rules, programs and firmware that a scenario names."""
