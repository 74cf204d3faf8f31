"""Process support for the plant and the boards: exit codes, signals, addresses, credentials."""
