"""Generate documentation tables, test vectors and C tables: `python -m deploy.codegen`."""
