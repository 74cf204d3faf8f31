"""Which clauses a program is tried for, in which order, and what came out.

Rule 1: a script is played once, for all clauses that share it.
Rule 2: where a clause is broken, what rests on it is not tried. Whole scenarios come last, when
        nothing else is wrong.
"""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from decmesh.conformance.clauses import CLAUSES, Clause, Role, run_clause
from decmesh.conformance.comparison import ClauseResult, Performance, Verdict, judged
from decmesh.conformance.script import Script
from decmesh.conformance.script_builders import Recipe, ScriptedRobot, calm
from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from decmesh.tabular.percentiles import percentiles
from module_agent.firmware.config import board_file
from protocol.robot.scenario import Scenario

ROLES = list(Role)
TIMING = Clause(
    "timing", 0, "the p99 torque response time is at most --within", calm, Role.SMALLEST
)  # fmt: skip


class AnswerTimes(NamedTuple):
    """From an observation to its torque."""

    typical_s: float
    slow_s: float
    """99 of 100 come sooner."""


def asked_for(role: Role) -> list[Clause]:
    """Clauses that a kind of board has to keep."""
    return [clause for clause in CLAUSES if ROLES.index(clause.role) <= ROLES.index(role)]


def run_clauses(robot: ScriptedRobot, ticks: int) -> list[Clause]:
    """The scenario itself, and all others that have the joint and need no more than it does."""
    names = [name for name in available() if name != robot.source and _plain(load(name), robot)]
    return [run_clause(name, ticks) for name in (robot.source, *names)]


def _plain(scenario: Scenario, robot: ScriptedRobot) -> bool:
    """Whether a board can play its part in a scenario by what stands in its file."""
    joint = robot.joint
    return joint in scenario.joints[: len(scenario.built_in)] and bool(
        board_file(scenario, joint).plain
    )


class Examination:
    """Of one program."""

    def __init__(
        self,
        robot: ScriptedRobot,
        play: Callable[[Script], Performance],
        *,
        tolerance: float = 0.0,
    ) -> None:
        """`play` has the program perform a script."""
        self.robot = robot
        self.verdicts: list[Verdict] = []
        self._play = play
        self._tolerance = tolerance
        self._played: dict[Recipe, tuple[Script, Performance] | None] = {}

    def examine(self, clauses: list[Clause], runs: list[Clause]) -> Iterator[Verdict]:
        """Try clause by clause, then whole runs. Raises as `play` does."""
        for clause in clauses:
            broken = [
                one.clause.name
                for one in self.failed
                if one.clause.basic or one.clause.name in clause.after
            ]
            yield self._tried(
                clause, f"requires clause '{broken[0]}', which failed" if broken else ""
            )
        why = "skipped because an earlier clause failed" if self.failed else ""
        for clause in runs:
            yield self._tried(clause, why)

    @property
    def failed(self) -> list[Verdict]:
        """What is broken."""
        return [verdict for verdict in self.verdicts if verdict.result is ClauseResult.FAILED]

    @property
    def answer_times(self) -> AnswerTimes | None:
        """Percentiles of the response times of all torques so far; None if there are none."""
        heard = (played[1].answer_s for played in self._played.values() if played is not None)
        times_s = [time_s for one in heard for time_s in one]
        return AnswerTimes(*percentiles(times_s, (50, 99))) if times_s else None

    def time(self, within_s: float | None) -> Verdict:
        """See whether torques come soon enough, when all has been tried."""
        times = self.answer_times
        verdict = Verdict(TIMING, ClauseResult.PASSED)
        if within_s is None or times is None:
            verdict = Verdict(
                TIMING,
                ClauseResult.NOT_TRIED,
                "needs a response time limit (--within) and at least one torque response",
            )
        elif times.slow_s > within_s:
            why = (
                f"p99 response time is {times.slow_s * 1e3:.2f} ms; the limit is "
                f"{within_s * 1e3:.2f} ms"
            )
            verdict = Verdict(TIMING, ClauseResult.FAILED, why)
        self.verdicts.append(verdict)
        return verdict

    def _tried(self, clause: Clause, why_not: str) -> Verdict:
        verdict = Verdict(clause, ClauseResult.NOT_TRIED, why_not)
        if not why_not:
            if clause.recipe not in self._played:
                script = clause.recipe(self.robot)
                self._played[clause.recipe] = script and (script, self._play(script))
            played = self._played[clause.recipe]
            verdict = Verdict(
                clause, ClauseResult.NOT_TRIED, f"not applicable to joint {self.robot.joint}"
            )
            if played is not None:
                verdict = judged(clause, *played, tolerance=self._tolerance)
        self.verdicts.append(verdict)
        return verdict
