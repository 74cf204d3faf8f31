"""The election of the board that may move: epochs, max-consensus and the other protocols."""
