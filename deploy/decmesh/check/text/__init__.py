"""The lines that `check` prints, by subject."""
