"""The follow-up of a script's run, which is simulated only when a result depends on it.

1. The analyses of one run share one follow-up.
2. The script goes on in between, and may change its custom code. A repeat would then judge another
   robot, so none is made, and the verdict covers only the run.
3. A process that cannot fork gets no pass merely because its code cannot leave the process.
"""

from collections.abc import Callable
from contextlib import nullcontext
from functools import cached_property
from typing import TypeVar

from decmesh.api.assigned import ScriptCode, warn_at_caller
from decmesh.api.code_state import CodeState
from decmesh.isolation.fresh_process import needs_fresh_process
from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.follow_up import (
    FollowUp,
    FollowUpPolicy,
    LockstepRepeat,
    can_follow,
    has_c_code,
    is_built_in,
)
from decmesh.recording.arrays import Recording
from decmesh.recording.trajectory import Trajectory
from module_agent.custom.assignments import applied
from protocol.robot.scenario import Scenario

CHANGED = (
    "custom code or its values have changed since the run, so the verdict covers only the run;"
    " read the verdict before the change, or pass follow_up=True"
)
BOUND = (
    "custom code cannot be repeated outside this process, which has several threads; pass"
    " follow_up=True to repeat it here, or follow_up=False to judge only the run"
)
Repeat = TypeVar("Repeat")


class Repeats:
    """The repeats of one run."""

    def __init__(self, scenario: Scenario, code: ScriptCode, *, follow_up: bool | None) -> None:
        is_gate = bool(follow_up or scenario.requirements)
        self._policy = FollowUpPolicy.of(scenario, follows=follow_up is not False, is_gate=is_gate)
        self._scenario, self._code = scenario, code
        self._found: list[FollowUp | None] = []
        self._state: CodeState | None = None
        self.is_due = False
        """Whether the repeats must be made before the script goes on."""
        if self._policy is not FollowUpPolicy.NEVER and not is_built_in(scenario):
            if not follow_up:
                self._state = CodeState(code.classes, scenario.rig.sources)
            self.is_due = self._state is None or not self._state.is_known

    def analysis(
        self, run: Trajectory | Recording, facts: dict[str, object] | None = None
    ) -> RunAnalysis:
        """Return an analysis that makes these repeats when it needs them."""
        allow, parts = self._scenario.rig.allow, self._code.parts
        analysis = _Analysis(run, follow_up=self._policy, allow=allow, custom=parts, facts=facts)
        analysis.repeats = self
        return analysis

    def follow_up(self, analysis: "_Analysis") -> FollowUp | None:
        """Return the follow-up; the first call simulates it."""
        if not self._found:
            may_follow = self._policy is not FollowUpPolicy.NEVER and can_follow(self._scenario)
            is_needed = may_follow and analysis.follow_up_plan() is not None
            self._found.append(self.guarded(lambda: self._follow(analysis)) if is_needed else None)
        return self._found[0]

    def _follow(self, analysis: "_Analysis") -> FollowUp | None:
        found = analysis.unshared_follow_up()
        is_python = self._policy is FollowUpPolicy.IN_COPY and not has_c_code(self._scenario)
        has_classes = is_python or self._code.classes
        if found is None and has_classes and needs_fresh_process():
            return FollowUp(0.0, obstacle=BOUND)
        return found

    def guarded(self, repeat: Callable[[], Repeat | None]) -> Repeat | None:
        """Make a repeat with the assignments of the run, unless its code has changed."""
        if self._state is not None and self._state.has_changed():
            warn_at_caller(CHANGED)
            return None
        may_run_here = self._policy is FollowUpPolicy.TEST and needs_fresh_process()
        changes = self._code.ignoring_changes() if may_run_here else nullcontext()
        with applied(self._code.assignments), changes:
            return repeat()


class _Analysis(RunAnalysis):
    repeats: Repeats | None = None
    """None for a leg, which asks the whole robot."""

    @cached_property
    def follow_up(self) -> FollowUp | None:
        return self.repeats.follow_up(self) if self.repeats else self.unshared_follow_up()

    def unshared_follow_up(self) -> FollowUp | None:
        return super().follow_up

    @property
    def may_follow(self) -> bool:
        return super().may_follow and self._policy is not FollowUpPolicy.NEVER

    def _repeated_in_lockstep(self) -> LockstepRepeat | None:
        repeat = super()._repeated_in_lockstep
        is_needed = self.lockstep_repeat is None and self._policy is FollowUpPolicy.TEST
        return self.repeats.guarded(repeat) if self.repeats and is_needed else repeat()
