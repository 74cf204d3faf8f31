"""The rules that judge a run. They simulate nothing.

A rule is a function of a run's `RunMetrics`. If it depends on the time after the run, it takes the
`FollowUp` as an argument, which is None for a run without one. Start at one of these:

    detection      Finds the warnings.
    requirements   Compares measures with their limits.
    reasons        Turns warnings and requirements into reasons against a pass.
    open_faults    Lists the faults whose outcome the run does not show; `late_faults` judges them.
    durations      Sets how long a run is continued.
"""
