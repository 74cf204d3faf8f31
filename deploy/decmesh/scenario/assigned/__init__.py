"""The values that a calling script has assigned in the modules of its custom classes."""
