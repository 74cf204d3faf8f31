"""A follow-up that differs from its run because another writer has changed an input.

Healthy laws differ too: they have noise, or save what they have learnt. So only a file that Python
code has read and not written counts, and only a command with a journal observes those.
"""

from decmesh.sweep.user_inputs import edited_inputs
from decmesh.verdict.records.follow_up import FollowUp


def withdrawn_if_edited(found: FollowUp) -> FollowUp | None:
    """Withdraw the pass or failure of a differing follow-up; None unless it had other inputs.

    Call it in the process of the follow-up, where a law may have saved a file when it was freed.
    """
    if not (edited := edited_inputs()):
        return None
    others = f" and {len(edited) - 1} more" if edited[1:] else ""
    return FollowUp(
        found.simulated_s,
        obstacle=f"{edited[0].name}{others} changed during the run; repeat the command",
        election_values=found.election_values,
        limited_values=found.limited_values,
    )
