"""The context in which an analysis makes the repeats that it has found necessary."""

from collections.abc import Callable

from decmesh.metrics.judging.custom_repeat import NoCopyError
from decmesh.metrics.judging.follow_up import FollowUp, LockstepRepeat


class Repeater:
    """Makes each repeat as it is asked for. A script's run needs more; see `api.repeats`."""

    follows = True
    """False if the caller has turned the follow-up off, although no stored fact says so."""

    def follow_up(self, simulate: Callable[[], FollowUp | None]) -> FollowUp | None:
        """Return the follow-up of the run."""
        try:
            return simulate()
        except NoCopyError:  # As with an external program, the run itself must decide.
            return None

    def in_lockstep(self, simulate: Callable[[], LockstepRepeat | None]) -> LockstepRepeat | None:
        """Return the repeat of a realtime run."""
        return simulate()


AT_ONCE = Repeater()
