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
"""The same holds for the bench. Its locks are faults without an effect, and last to the end."""
OF_BASELINE = (
    *OF_BENCH,
    WarningKind.FAILED_ELECTIONS,
    WarningKind.SAFE_STATE,
    WarningKind.WRONG_WINNER,
)
"""A comparison of two laws judges neither the body nor the elections."""
OF_ELECTION_FAULTS = WarningKind.LOST_EVENT, WarningKind.WRONG_WINNER
"""A fault of the leader may find none, and a rule may keep its leader during a fault."""
OF_BOOT_CLOCKS = (WarningKind.UNJUDGED_ELECTIONS,)
OF_NOISE = (WarningKind.CHATTER,)
OF_STATIC_ERROR = (WarningKind.OFF_REFERENCE,)
OF_LONG_SOLE = (WarningKind.SOLE_EXCEEDED,)
WITHOUT_FOLLOW_UP = (WarningKind.LATE_FAULT,)
LENIENT = (WarningKind.GROWING_SWAY, *OF_NOISE)
"""A limit on the energy covers both. Allowing the first also keeps the follow-up short, and faults
can make a healthy robot with noisy sensors chatter for a while."""
LARGE = (*LENIENT, *OF_LONG_SOLE)
"""For motions that no human foot could support."""
