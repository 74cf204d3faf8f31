"""Whether a run passes: its warnings, its requirements and the one judgement.

`RunAnalysis.judgement` joins the parts. `verdicts` finds the warnings, `reasons` classifies them,
and a gate from `gates` selects those that count. Ten questions need another simulation:

    Question                                        Simulation                  Module
    Does the robot fail after the end?              The run, continued          follow_up_run
    Does its motion settle?                         The run, in longer stages   extension
    Does a swing fade?                              The same stages             faded_chatter
    Does custom code drive the sway?                Two perturbed repeats       driven_motion
    Do the settings of a built-in election work?    Without faults              election_repeat
    Does a fault hide a custom election's failure?  Without faults, or healed   election_verdict
    Does an event hide poor links?                  Without events              links_repeat
    Is a realtime failure due to the host?          In lockstep                 lockstep_repeat
    Does custom code repeat the run?                The run again               repeatability
    Would brakes prevent the fall? Only a hint.     With brakes                 limp_fall

The first seven are parts of the follow-up, which `RunAnalysis.follow_up_plan` decides on.
Built-in boards get the seventh without a follow-up too.
`durations` has its lengths; slow robots may pass early. `custom_repeat` isolates custom code.
A `joint_bench_comparison` gets neither the follow-up nor the repeat of custom code.

The code uses six terms for failed elections. `metrics/network` decides all but the last:

    touched      An injected fault could keep a vote or a board away from that election.
    unexplained  No fault has been assigned to it. Under a built-in protocol, none touched it.
    unprovoked   It is unexplained, predicted or unexcused, so the run's faults are no excuse.
    predicted    Faults touched it, but by the formula of `check`, the settings fail anyway.
    unexcused    It breaks a rule of `election_recovery`, or free timers are too far apart.
    faulty       It fails the run: it is unprovoked and no repeat refutes that, or never recovers.
"""
