"""The readers of graph files. `arc_file` turns any of their formats into a network."""
