"""The native tick loop: the ticks of the plant between its events, in C."""
