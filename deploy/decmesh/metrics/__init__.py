"""The numbers computed from a run. Nothing here judges a run or simulates one; see `verdict`.

The folders separate what was injected from what happened. `network` and `posture` import
`injected`. `run_metrics` caches the results of all three, and `measures` gives them their names.
"""
