"""The warnings that generated tests list in `allow`, because correct code can have them there.

They change no rule of the judgement: each file states its list, and the user may edit it.
"""

from decmesh.verdict.records.kinds import WarningKind

OF_LOCKED_BODY = (
    WarningKind.CHATTER,
    WarningKind.GROWING_SWAY,
    WarningKind.OFF_REFERENCE,
    WarningKind.SATURATION,
    WarningKind.SOLE_EXCEEDED,
    WarningKind.STARVED_JOINT,
)
"""An election test locks the joints, so that the body decides no verdict."""
OF_BENCH = (*OF_LOCKED_BODY, WarningKind.END_STOP, WarningKind.LATE_FAULT, WarningKind.LOST_EVENT)
"""The joint bench locks joints too. Its locks are injected faults that last to the end and may have
no effect, so they would also give `late-fault` and `lost-event`."""
OF_BASELINE = (
    *OF_BENCH,
    WarningKind.FAILED_ELECTIONS,
    WarningKind.SAFE_STATE,
    WarningKind.WRONG_WINNER,
)
"""A comparison of two laws judges neither the body nor the elections."""
OF_ELECTION_FAULTS = WarningKind.LOST_EVENT, WarningKind.WRONG_WINNER
"""An event on the leader is lost if no board leads at that time. And during a fault, a correct rule
may keep a leader that is no longer the most urgent board."""
OF_BOOT_CLOCKS = (WarningKind.UNJUDGED_ELECTIONS,)
OF_NOISE = (WarningKind.CHATTER,)
OF_STATIC_ERROR = (WarningKind.OFF_REFERENCE,)
OF_LONG_SOLE = (WarningKind.SOLE_EXCEEDED,)
WITHOUT_FOLLOW_UP = (WarningKind.LATE_FAULT,)
LENIENT = (WarningKind.GROWING_SWAY, *OF_NOISE)
"""A test with a limit on the energy detects growing sway and chatter by that limit. Allowing
`growing-sway` also keeps the follow-up short. Faults can make a healthy robot with noisy sensors
chatter for a while."""
LARGE = (*LENIENT, *OF_LONG_SOLE)
"""For motions that no human foot could support."""
