"""Run work in worker pools and forks, watch it, and protect the user's files from repeats."""
