"""Results of a run: performance indices, tables, figures and `summary.json`."""
