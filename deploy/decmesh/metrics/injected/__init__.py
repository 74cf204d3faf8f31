"""The faults that were requested for a run, and those that were applied.

`history` replays a run's events once. Its intervals are the only source of the target and the ticks
of each fault: `requested_links` for links, `part_history` for motors and sensors, and the outages
and `boots` of boards. Each type below is derived from them, and answers one question.

    Fault           What applied where, and when? Rows, warnings, figures and pages show these.
                    `FaultyLinks` adds the values of a link fault, for code that computes with them.
    LinkFault       Which action made links worse, and which heal ended that? Recovery needs it.
    PartFault       The same for a motor or a sensor.
    InjectedFault   Did one of these two, or an outage, reach its target? If not, why?

Three types outside the list wrap or draw a `Fault`:

    Suspect         Under which conditions can it fail an election? (`metrics.network`)
    OpenFault       How long must a run be to show its outcome? (`verdict.rules`)
    Span            In which lane of the report does it lie? Partitions have spans too.
"""
