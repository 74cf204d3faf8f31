"""The starter of the further simulations that the verdict on one run needs.

`RunAnalysis` decides whether it needs a repeat, and asks its `Repeater` for the result. The
repeater knows where the code comes from, and what an earlier simulation can contribute.
"""

from typing import Any

from decmesh.isolation.machine_errors import note_error
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Simulation
from decmesh.verdict.records.follow_up import FollowUp, LockstepRepeat
from decmesh.verdict.records.follow_up_policy import FollowUpPlan, can_follow
from decmesh.verdict.records.kinds import RunWarning
from decmesh.verdict.repeats.custom_repeat import NoCopyError
from decmesh.verdict.repeats.follow_up_run import OBSTACLES, Continued, simulate_follow_up
from decmesh.verdict.repeats.links_repeat import failures_without_events
from decmesh.verdict.repeats.lockstep_repeat import repeat_in_lockstep
from module_agent.assembly import SANDBOXED, CustomParts
from protocol.robot.scenario import Scenario


class Repeater:
    """Makes each repeat as it is asked for. A script's run needs more; see `api.repeats`."""

    follows = True
    """False for a script's run with `follow_up=False`, which has no stored `StoredJudging`."""

    def __init__(
        self,
        *,
        custom: CustomParts = SANDBOXED,
        continued: Continued | None = None,
        launched: Scenario | None = None,
        finished: Simulation | None = None,
    ) -> None:
        """`custom` builds the controllers and election rules of the repeats.

        `continued` replaces the simulation of the follow-up. `launched` has the paths of custom
        code, which a recording lacks. The follow-up may continue `finished`, the simulation that
        has produced the run.
        """
        self._custom, self._continued, self._finished = custom, continued, finished
        self.launched = launched

    def can_follow(self, scenario: Scenario) -> bool:
        """Return whether a run of this scenario can get a follow-up."""
        return self._continued is not None or can_follow(scenario)

    def follow_up(
        self, run: RunMetrics, facts: dict[str, Any], plan: FollowUpPlan
    ) -> FollowUp | None:
        """Return the follow-up of a run; None if its code must not run again."""
        try:
            return self._simulated_follow_up(run, facts, plan)
        except NoCopyError:  # As with an external program, the run itself must decide.
            return None

    def _simulated_follow_up(
        self, run: RunMetrics, facts: dict[str, Any], plan: FollowUpPlan
    ) -> FollowUp:
        sources = self._continued, self.launched, self._finished
        return simulate_follow_up(run, facts, plan, self._custom, *sources)

    def in_lockstep(self, run: RunMetrics, facts: dict[str, Any]) -> LockstepRepeat | None:
        """Return the repeat of a realtime run."""
        return repeat_in_lockstep(run, facts, self._custom, self.launched)

    def without_events(
        self, run: RunMetrics, facts: dict[str, Any]
    ) -> tuple[RunWarning, ...] | None:
        """Return the failures in the `links_repeat` of built-in boards; None if it cannot run."""
        try:
            return failures_without_events(run.trajectory, facts, self._custom, None)
        except OBSTACLES as error:
            note_error(error)
            return None


AT_ONCE = Repeater()
