"""The further simulations that a verdict needs. Each answers one question about a run.

    Question                                        Simulation                  Module
    Does the robot fail after the end?              The run, continued          follow_up_run
    Does its motion settle?                         The run, in longer stages   extension
    Does a swing fade?                              The same stages             faded_chatter
    Does custom code drive the sway?                Two perturbed repeats       driven_motion
    Do the settings of a built-in election work?    Without faults              election_repeat
    Does a fault hide a custom election's failure?  Without faults, or healed   recovery_repeat
    Does an event hide poor links?                  Without events              links_repeat
    Is a realtime failure due to the host?          In lockstep                 lockstep_repeat
    Does custom code repeat the run?                The run again               repeatability
    Would brakes prevent the fall? Only a hint.     With brakes                 limp_fall
    What is `calm_s`, `astray_deg` or the traffic?  Longer, or without faults   repeated_measures

The first seven are parts of the follow-up. `RunAnalysis.follow_up_plan` selects them, and the
`repeater` starts them. Built-in boards get the seventh even if the run has no follow-up.

`rules.durations` has the lengths of the follow-up. `custom_repeat` starts custom code so that it
cannot change the user's files. A `rules.joint_bench_comparison` gets neither the follow-up nor the
repeat of custom code.
"""
