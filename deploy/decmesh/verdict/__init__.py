"""Whether a run passes: its warnings, its requirements and its one judgement.

Start at `RunAnalysis.judgement` in `analysis`. It joins three folders, each of which imports only
those listed after it:

    repeats/    All further simulations, such as the follow-up that continues a run after its end.
    rules/      Functions of a run's numbers and of the repeats' results. They simulate nothing.
    records/    The kinds of warnings, the reasons, the gates and the stored results.

A run gets its verdict in three steps. Take a cut link, for example, that fails 3 elections:

1. `rules.detection` finds the *warnings*: here one of the kind `failed-elections`.
2. `rules.reasons` makes each warning a *reason* with a category: here `CONSEQUENCE`, because the
   cut explains the failures.
3. A *gate* from `records.gates` selects the categories that count. The default gate ignores this
   one, so the run passes. That of `--strict` counts it, so the run fails.

Only this package may group kinds of warnings, because a list of kinds is a rule.

The code uses six terms for failed elections. `metrics/network` decides all but the last:

    touched      An injected fault could keep a vote or a board away from that election.
    unexplained  No fault has been assigned to it. Under a built-in protocol, none touched it.
    unprovoked   It is unexplained, predicted or unexcused, so the run's faults are no excuse.
    predicted    Faults touched it, but by the formula of `check`, the settings fail anyway.
    unexcused    It breaks a rule of `election_recovery`, or free timers are too far apart.
    faulty       It fails the run: it is unprovoked and no repeat refutes that, or never recovers.
"""
