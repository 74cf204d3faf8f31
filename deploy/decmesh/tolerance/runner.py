"""The runs of a stress test: the fault-free ones, and those of the plans that a search requests.

A run that has neither failed nor recovered by its end could still fail, as sway can grow slowly.
It is therefore repeated with a longer duration, and this follow-up gives the plan's outcome.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cached_property

from decmesh.sweep.runner import Sweep
from decmesh.tolerance.faults import Plan, seconds
from decmesh.tolerance.recovery import Checkpoints
from decmesh.tolerance.result_text import counted
from decmesh.tolerance.subject import Subject
from decmesh.tolerance.trial import Outcome, Trial
from protocol.process.stop_signals import StoppedError


class PlanRunner:
    """Turns plans into outcomes. Its methods raise `StoppedError` if they are interrupted."""

    def __init__(
        self,
        subject: Subject,
        sweep: Sweep[Trial, Outcome],
        allowed: Iterable[str],
        on_run: Callable[[], object],
    ) -> None:
        """`on_run` is called for each finished run of the budget, which excludes follow-ups."""
        self._subject, self._sweep, self._allowed, self._on_run = subject, sweep, allowed, on_run
        self._expected: Checkpoints = ()
        self._extension_failure: str | None = None
        """How the fault-free scenario fails when it is extended, if it does."""
        self._unrecovered = 0

    def run_fault_free(self) -> Outcome:
        """Return the outcome of the scenario itself, which later runs are compared with."""
        baseline, extended = self._run([Plan(), Plan(extended=True)], (), self._on_run)
        if extended.failed and not baseline.failed:
            self._stop_extending(extended)
        self._expected = (baseline if extended.failed else extended).checkpoints
        return baseline

    def run(self, plans: list[Plan]) -> list[Outcome]:
        """Return the outcome of each plan."""
        outcomes = dict(zip(plans, self._run(plans, self._expected, self._on_run), strict=True))
        undecided = [plan for plan in outcomes if outcomes[plan].undecided]
        if undecided and self._can_follow_up():
            outcomes.update(zip(undecided, self._follow_up(undecided), strict=True))
        self._unrecovered += sum(outcomes[plan].undecided for plan in undecided)
        return [outcomes[plan] for plan in plans]

    def notes(self) -> Iterator[str]:
        """Yield the reasons why a late failure may have been missed."""
        if self._extension_failure is not None:
            yield (
                f"Without faults, the scenario {self._extension_failure}. Runs therefore end with"
                " the scenario, and a fall after a late fault can be missed."
            )
        if self._unrecovered:
            yield (
                f"{counted(self._unrecovered, 'run')} passed without returning to the fault-free"
                " motion. To find a later failure, increase run.duration_s; to make a lasting"
                " deviation fail, add a requirement."
            )

    def _can_follow_up(self) -> bool:
        """Return whether the scenario passes without faults for the duration of a follow-up."""
        return self._extension_failure is None and not self._fault_free_follow_up.failed

    @cached_property
    def _fault_free_follow_up(self) -> Outcome:
        return self._run([Plan(follow_up=True)], ())[0]

    def _follow_up(self, plans: list[Plan]) -> list[Outcome]:
        longer = [plan._replace(follow_up=True) for plan in plans]
        outcomes = self._run(longer, self._fault_free_follow_up.checkpoints)
        return [outcome._replace(followed_up=True) for outcome in outcomes]

    def _run(
        self, plans: list[Plan], expected: Checkpoints, on_run: Callable[[], object] = lambda: None
    ) -> list[Outcome]:
        trials = (Trial(self._subject.scenario_of(plan), plan, expected) for plan in plans)
        outcomes = self._sweep.run(trials, lambda _trial, _outcome: on_run())
        if not self._sweep.complete:
            raise StoppedError
        return [outcome.without(self._allowed) for outcome in outcomes]

    def _stop_extending(self, outcome: Outcome) -> None:
        """Keep all runs at the scenario's duration."""
        subject = self._subject
        extended_s = seconds(subject.extended_ticks, subject.tick_s)
        subject.extended_ticks = subject.ticks
        self._extension_failure = (
            f"fails when it runs on to {extended_s:g} s ({outcome.problems[0].message})"
        )
