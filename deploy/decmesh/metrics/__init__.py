"""Numbers and warnings computed from a recorded run.

The folders separate what was injected, what happened and whether it passes. `network` and `posture`
import `injected`, and `judging` imports all three. Only `judging` may group kinds of warnings.
"""
