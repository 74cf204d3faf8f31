"""The native tick loop: the ticks of an in-process run between its events, in C."""
