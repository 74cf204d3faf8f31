"""The verdict of `check` on late frames, and its search for one complete remedy.

1. A candidate with which a trial run falls or shakes is skipped. `confirmed_check` judges the rest.
2. A remedy changes the network if that suffices, and gains or motors only on a bus that carries all
   frames.
3. A problem that the robot has on ideal links too is not blamed on its network.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import islice

from msgspec.structs import replace

from decmesh.check.advice import LegStability, least_stable_leg, stabilising_overrides
from decmesh.check.network_remedies import changes_bus_hardware, network_remedies
from decmesh.check.overrides import Apply, Overrides, merged
from decmesh.check.trial_run import trial_obstacle, trial_problems
from decmesh.prediction.loop.closed_loop import ClosedLoop, unsupported
from decmesh.prediction.loop.switched import LARGE_STATES, switched_stability
from decmesh.prediction.network.bus import delay_overrides, is_overloaded, model_robot
from decmesh.prediction.network.late_links import lasting_delays, late_ticks, waiting_overrides
from decmesh.prediction.network.rounds import has_loss
from decmesh.prediction.network.trial_events import changes_module
from decmesh.prediction.stability import (
    LATE_SAMPLES,
    Stability,
    decided,
    has_problem,
    is_unstable,
    not_analysed,
)
from decmesh.verdict.records import gates
from decmesh.verdict.records.judgement import Reason, Status
from decmesh.verdict.records.kinds import WarningKind
from protocol.robot.scenario import Scenario, ScenarioError

REMEDIES_MAX = 7
"""Each costs a trial run."""
Show = Callable[[str], object]
Trial = Callable[[Overrides], list[Reason]]
"""Returns the `trial_problems` of the robot with overrides, which it simulates only once."""


def with_remedy(
    scenario: Scenario, leg: LegStability, apply: Apply, trial: Trial, show: Show
) -> Stability:
    """Complete the linear verdicts of `leg`. `show` receives the name of each step."""
    if trial_obstacle(scenario) is None:
        return _TrialSearch(scenario, leg, apply, trial, show).run()
    result, advice = leg.result, _expected_remedy(scenario, leg, apply)
    if result.stable_with_elections and lasting_delays(scenario) and waiting_overrides(scenario):
        result = decided(result, stable=None, basis=f"after a delay event, {LATE_SAMPLES}")
    return result._replace(advice=advice)


def _expected_remedy(scenario: Scenario, leg: LegStability, apply: Apply) -> Overrides:
    """Without a trial, prefer a bus that delivers every sample in time, as the model assumes."""
    if is_overloaded(scenario) or (is_unstable(leg.result) and delay_overrides(scenario)):
        remedies = network_remedies(scenario, apply)
        if network := min(remedies, key=lambda each: bool(late_ticks(apply(each))), default=()):
            return _with_gains(network, apply) or network
    return stabilising_overrides(scenario, leg, apply)


def _with_gains(
    network: Overrides, apply: Apply, accepts: Callable[[Overrides], bool] | None = None
) -> Overrides:
    """Add the linear model's advice to a change of the network; empty if it has none."""

    def apply_both(gains: Sequence[str]) -> Scenario:
        return apply(merged(network, gains))

    changed = apply(network)
    accepts_both = accepts and (lambda gains: accepts(merged(network, gains)))
    gains = stabilising_overrides(changed, least_stable_leg(changed), apply_both, accepts_both)
    return gains and merged(network, gains)


class _TrialSearch:
    def __init__(
        self, scenario: Scenario, leg: LegStability, apply: Apply, trial: Trial, show: Show
    ) -> None:
        self._scenario, self._leg, self._apply, self._show = scenario, leg, apply, show
        self._trial = trial
        self._trials: dict[Overrides, list[Reason]] = {}

    def run(self) -> Stability:
        scenario, result = self._scenario, self._leg.result
        if is_overloaded(scenario):
            return self._advised(result, self._network_remedy())
        if not late_ticks(scenario):
            return self._advised(result, self._gains_after(()))
        result = self._with_trial_verdict(result)
        if not has_problem(result):
            return result
        rounds = result.agreement.fix if result.agreement else ()
        if rounds and not is_unstable(result) and self._cures(rounds):
            return result  # The warning about the rounds is the whole remedy.
        return self._advised(result, self._network_remedy())

    def _problems(self, overrides: Overrides) -> list[Reason]:
        """Return the result of a trial run with these overrides. Raises `ScenarioError`."""
        if overrides not in self._trials:
            self._show(f"trial run {len(self._trials) + 1}")
            self._trials[overrides] = self._trial(overrides)
            self._show(f"searching for a remedy, after trial run {len(self._trials)}")
        return self._trials[overrides]

    @cached_property
    def _own_problems(self) -> list[Reason]:
        """The problems that the robot has on ideal links too, such as a short foot."""
        scenario, rig = self._scenario, replace(self._scenario.rig, link_schedule=None)
        events = tuple(event for event in scenario.events if changes_module(scenario, event))
        return trial_problems(replace(scenario, bus=None, link_faults=(), events=events, rig=rig))

    def _of_network(self, problems: list[Reason]) -> list[Reason]:
        return [new for new in problems if all(new.kind != own.kind for own in self._own_problems)]

    def _with_trial_verdict(self, result: Stability) -> Stability:
        """Let a run overrule the linear model. The elections have a verdict of their own."""
        problems = [p for p in self._problems(()) if p.kind != WarningKind.FAILED_ELECTIONS]
        if is_unstable(result):
            if problems or not delay_overrides(self._scenario):
                return result
            # The model has failed only with longer lumped delays than the robot's own.
            unknown = not_analysed(self._scenario, LATE_SAMPLES, result.agreement)
            result = unknown._replace(
                redundancy=result.redundancy, with_modules=result.with_modules
            )
        if caused := self._of_network(problems):
            stable = None if caused[0].category.is_inconclusive else False
            return decided(result, stable=stable, basis=f"in a trial run, {caused[0].message}")
        if problems:
            return result  # Ideal links show them too, so they become its `trial_failure`.
        basis = "the robot settles in a trial run with its late frames"
        if result.stable_with_elections and self._scenario.election.enabled:
            return result._replace(elections_basis=f"{result.elections_basis}; {basis}")
        return result if result.stable_with_elections else decided(result, stable=True, basis=basis)

    def _stands(self, overrides: Overrides) -> bool:
        return not any(map(gates.shows_instability, self._problems(overrides)))

    def _remaining(self, remedy: Overrides) -> list[Reason]:
        """Return the network's problems. The rounds for loss have their own recommendation."""
        ignored = WarningKind.FAILED_ELECTIONS if has_loss(self._scenario) else None
        return [each for each in self._of_network(self._problems(remedy)) if each.kind != ignored]

    def _helps(self, remedy: Overrides) -> bool:
        return self._stands(remedy) and all(
            each.status is not Status.FAIL for each in self._remaining(remedy)
        )

    def _cures(self, remedy: Overrides) -> bool:
        """Return whether a further `check` would find no problem of the network or the loop."""
        with suppress(ScenarioError):
            if self._stands(remedy) and not self._remaining(remedy):
                changed = self._apply(remedy)
                is_modelled = not delay_overrides(changed)
                return (
                    not is_modelled or switched_stability(model_robot(changed)).stable is not False
                )
        return False

    def _candidates(self) -> Iterator[tuple[Overrides, bool]]:
        """Yield each change of the network, and whether every sample then arrives in time."""
        for remedy in network_remedies(self._scenario, self._apply):
            delays = waiting_overrides(self._apply(remedy))
            yield remedy, not delays
            if delays:
                yield (*remedy, *delays), True

    def _network_remedy(self) -> Overrides:
        """Return the first change of the network that passes, or else one with other gains."""
        modelled: list[Overrides] = []
        for remedy, is_modelled in islice(self._candidates(), REMEDIES_MAX):
            if remedy and self._cures(remedy):
                return remedy
            if is_modelled and remedy in self._trials:
                modelled.append(remedy)
        if not modelled:
            return ()
        remedy = min(modelled, key=lambda each: (changes_bus_hardware(each), len(each)))
        model = model_robot(self._apply(remedy))
        if unsupported(model) or (
            ClosedLoop(model).states > LARGE_STATES and not self._own_problems
        ):
            return ()  # The search would take long, and the links are the cause.
        return self._gains_after(remedy)

    def _gains_after(self, network: Overrides) -> Overrides:
        if network:
            return _with_gains(network, self._apply, self._helps)
        return stabilising_overrides(self._scenario, self._leg, self._apply, self._stands)

    def _advised(self, result: Stability, advice: Overrides) -> Stability:
        if advice or not any(self._trials):
            return result._replace(advice=advice)
        return result._replace(unconfirmed="no change that was tried passed a trial run")
