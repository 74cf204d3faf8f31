"""The comparison of runs: the settings that differ, and the measures side by side."""
