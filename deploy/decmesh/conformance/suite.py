"""Selection, order and results of the clauses that a board program is checked against.

A script runs once for all clauses that share it. Clauses that depend on a failed one are skipped.
Complete scenarios run last, and only if nothing else has failed.
"""

from collections.abc import Callable, Iterator
from time import monotonic
from typing import NamedTuple

from decmesh.conformance.clauses import CLAUSES, Clause, Role, run_clause
from decmesh.conformance.comparison import ClauseResult, ScriptRun, Verdict, check_clause
from decmesh.conformance.script import Script
from decmesh.conformance.script_builders import ScriptBuilder, ScriptedRobot, nominal
from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from decmesh.tabular.percentiles import percentiles
from module_agent.firmware.config import board_file
from protocol.robot.scenario import Scenario

ROLES = list(Role)
TIMING = Clause(
    name="timing",
    section=0,
    rule="the p99 torque response time is at most --within",
    builder=nominal,
    role=Role.SMALLEST,
)


class ResponseTimes(NamedTuple):
    """Percentiles of the time from an observation to its torque."""

    p50_s: float
    p99_s: float


def required_clauses(role: Role) -> list[Clause]:
    """Return the clauses that a conformance level requires."""
    return [clause for clause in CLAUSES if ROLES.index(clause.role) <= ROLES.index(role)]


def run_clauses(robot: ScriptedRobot, ticks: int) -> list[Clause]:
    """Return a clause for the robot's scenario and each built-in one a plain board can run."""
    names = [name for name in available() if name != robot.source and _is_plain(load(name), robot)]
    return [run_clause(name, ticks) for name in (robot.source, *names)]


def _is_plain(scenario: Scenario, robot: ScriptedRobot) -> bool:
    """Return whether the scenario has the joint and its board needs no optional feature."""
    if (
        scenario.failsafe.operational
        or robot.joint not in scenario.joints[: len(scenario.built_in)]
    ):
        return False
    return bool(board_file(scenario, robot.joint).plain)


class ConformanceSuite:
    """The conformance checks of one board program, against which `run_script` runs a script."""

    def __init__(
        self,
        robot: ScriptedRobot,
        run_script: Callable[[Script], ScriptRun],
        *,
        tolerance: float = 0.0,
    ) -> None:
        self.robot = robot
        self.verdicts: list[Verdict] = []
        self.times_s: dict[str, float] = {}
        """The wall-clock time of each clause, by name. A shared script counts for the first."""
        self._run_script = run_script
        self._tolerance = tolerance
        self._script_runs: dict[ScriptBuilder, tuple[Script, ScriptRun] | None] = {}

    def run(self, clauses: list[Clause], runs: list[Clause]) -> Iterator[Verdict]:
        """Check each clause, then the complete runs. Exceptions from `run_script` propagate."""
        for clause in clauses:
            failed_names = [
                verdict.clause.name
                for verdict in self.failed
                if verdict.clause.basic or verdict.clause.name in clause.requires
            ]
            yield self._check(
                clause, f"requires clause '{failed_names[0]}', which failed" if failed_names else ""
            )
        skip_reason = "skipped because an earlier clause failed" if self.failed else ""
        for clause in runs:
            yield self._check(clause, skip_reason)

    @property
    def failed(self) -> list[Verdict]:
        """The verdicts of the failed clauses."""
        return [verdict for verdict in self.verdicts if verdict.result is ClauseResult.FAILED]

    @property
    def response_times(self) -> ResponseTimes | None:
        """Percentiles of the response times of all torques so far; None if there are none."""
        per_script = (
            result[1].response_times_s
            for result in self._script_runs.values()
            if result is not None
        )
        times_s = [time_s for script_times_s in per_script for time_s in script_times_s]
        return ResponseTimes(*percentiles(times_s, (50, 99))) if times_s else None

    def check_timing(self, limit_s: float | None) -> Verdict:
        """Check the p99 response time against a limit. Call this after all other clauses."""
        times = self.response_times
        verdict = Verdict(TIMING, ClauseResult.PASSED)
        if limit_s is None or times is None:
            verdict = Verdict(
                TIMING,
                ClauseResult.NOT_TRIED,
                "needs a response time limit (--within) and at least one torque response",
            )
        elif times.p99_s > limit_s:
            detail = (
                f"p99 response time is {times.p99_s * 1e3:.2f} ms; the limit is "
                f"{limit_s * 1e3:.2f} ms"
            )
            verdict = Verdict(TIMING, ClauseResult.FAILED, detail)
        self.verdicts.append(verdict)
        return verdict

    def _check(self, clause: Clause, skip_reason: str) -> Verdict:
        verdict, started_s = Verdict(clause, ClauseResult.NOT_TRIED, skip_reason), monotonic()
        if not skip_reason:
            if clause.builder not in self._script_runs:
                script = clause.builder(self.robot)
                self._script_runs[clause.builder] = script and (script, self._run_script(script))
            result = self._script_runs[clause.builder]
            verdict = Verdict(
                clause, ClauseResult.NOT_TRIED, f"not applicable to joint {self.robot.joint}"
            )
            if result is not None:
                verdict = check_clause(clause, *result, tolerance=self._tolerance)
        self.times_s[clause.name] = monotonic() - started_s
        self.verdicts.append(verdict)
        return verdict
