"""The network side of a board: link faults, received frames and output frames."""
