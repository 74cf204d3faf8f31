"""Runs the ticks of an in-process run in the native tick loop, `plant_server.native`."""
