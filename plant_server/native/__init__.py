"""The native tick loop: the ticks of the plant between its events, in C.

Its extension also has the elections of `measure consensus`, which need the same C board.
"""
