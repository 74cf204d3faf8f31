"""A follow-up that differs from its run because another program has changed an input file.

If the user saves `gains.csv` between a run and its follow-up, the follow-up tests another robot, so
neither its pass nor its failure counts. But healthy laws differ from their run too: they have
noise, or save what they have learnt. A changed file therefore counts only if Python code has read
it and has not written it. Only a command with a journal keeps track of such files.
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
