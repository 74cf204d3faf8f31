"""Measured delay and loss, read from files and converted to link events.

The events are plain link commands, so a trace works with every kind of board, and a recording needs
no trace file.
"""
