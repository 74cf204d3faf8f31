"""Simulate a scenario in this process, follow it up, and return its judgement as a small record.

`evaluate` serves the commands that judge many runs, such as `test`, `stress`, `explain` and
`study`. It adds the trials of a search, and turns a crash into a failed run.

The judgement of a run is `RunAnalysis.judgement`. Code that has its own simulation or a recording
calls that directly: `run`, `report`, the Python API, `tune` and the trial runs of `check`. A trial
of a search has the same warnings and requirements, but `evaluate` collects its reasons itself.
"""
