"""Launch a robot as separate processes or in-process, and allocate its ports."""
