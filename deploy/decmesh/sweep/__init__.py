"""The runner of studies and stress tests: cases on a worker pool, resumable from a journal."""
