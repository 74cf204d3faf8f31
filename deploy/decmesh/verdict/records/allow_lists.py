"""The warnings that generated tests list in `allow`, because correct code can have them there.

They change no rule of the judgement: each file states its list, and the user may edit it.
"""

from decmesh.verdict.records.kinds import VerdictKind

OF_LOCKED_BODY = (
    VerdictKind.CHATTER,
    VerdictKind.GROWING_SWAY,
    VerdictKind.OFF_REFERENCE,
    VerdictKind.SATURATION,
    VerdictKind.SOLE_EXCEEDED,
    VerdictKind.STARVED_JOINT,
)
"""An election test locks the joints, so that the body decides no verdict."""
OF_BENCH = (*OF_LOCKED_BODY, VerdictKind.END_STOP, VerdictKind.LATE_FAULT, VerdictKind.LOST_EVENT)
"""The same holds for the bench. Its locks are faults without an effect, and last to the end."""
OF_BASELINE = (
    *OF_BENCH,
    VerdictKind.FAILED_ELECTIONS,
    VerdictKind.SAFE_STATE,
    VerdictKind.WRONG_WINNER,
)
"""A comparison of two laws judges neither the body nor the elections."""
OF_ELECTION_FAULTS = VerdictKind.LOST_EVENT, VerdictKind.WRONG_WINNER
"""A fault of the leader may find none, and a rule may keep its leader during a fault."""
OF_BOOT_CLOCKS = (VerdictKind.UNJUDGED_ELECTIONS,)
OF_NOISE = (VerdictKind.CHATTER,)
OF_STATIC_ERROR = (VerdictKind.OFF_REFERENCE,)
OF_LONG_SOLE = (VerdictKind.SOLE_EXCEEDED,)
WITHOUT_FOLLOW_UP = (VerdictKind.LATE_FAULT,)
LENIENT = (VerdictKind.GROWING_SWAY, *OF_NOISE)
"""A limit on the energy covers both. Allowing the first also keeps the follow-up short, and faults
can make a healthy robot with noisy sensors chatter for a while."""
LARGE = (*LENIENT, *OF_LONG_SOLE)
"""For motions that no human foot could support."""
