"""Tune a scenario's servo gains: search with a fast model, then verify with the real boards."""

from collections.abc import Callable, Collection, Sequence
from contextlib import closing
from functools import partial
from math import inf, nextafter
from typing import Any, NamedTuple

from decmesh.isolation.machine_errors import machine_checked, note_error
from decmesh.launch.emulation import reject_serial_chips
from decmesh.metrics.injected.fault_free import without_faults
from decmesh.prediction.loop.parts import Parts, with_parts
from decmesh.prediction.network.planar_robots import planar_robots
from decmesh.scenario.reading import WrittenScenario
from decmesh.tuning.cost import (
    FELL,
    INVALID,
    RESOLVE_WORK,
    UNSTABLE,
    Evaluation,
    evaluate,
    tick_work,
)
from decmesh.tuning.gains import (
    KINDS,
    Gain,
    Kind,
    Values,
    changed_gains,
    scenario_with,
    tree_with,
    tunable_gains,
)
from decmesh.tuning.lookahead import Lookahead
from decmesh.tuning.modules import check_modules, fixed_robots, unused_sockets
from decmesh.tuning.parts import parts_penalty
from decmesh.tuning.parts_verdicts import PartsVerdict, verify_parts
from decmesh.tuning.search import Search
from decmesh.tuning.sideways_gains import body_gains, stabilising_values
from decmesh.tuning.standing import StandingVerdict, Verification, is_pure
from plant_server.session.step_check import with_enough_steps
from protocol.process.shell import set_options
from protocol.robot.failsafe import OPERATIONAL_OVERRIDES
from protocol.robot.modules import Attach, ModuleError
from protocol.robot.scenario import Scenario, ScenarioError

BUDGET = 1_200_000
"""Work for one search, in the unit of `Evaluation.work`."""
MODULES_BUDGET_FACTOR = 2
"""With modules, a candidate is simulated several times, so the search gets more work."""
VERIFY_MIN_S, VERIFY_MAX_S = 15.0, 30.0
"""The verification run lasts as long as the scenario, within these limits."""
VERIFIED_MAX, VERIFY_BUDGET = 3, 400_000
"""No further candidate is verified after this many, or after this much work."""
TUNED_PLANAR = (
    "the servo gains were searched on the planar robot and verified with two legs; keys in"
    " [body.board] were not tuned"
)


class Progress(NamedTuple):
    """The state of a search after an evaluation."""

    fraction: float
    """The fraction of the budget that is spent, from 0 to 1."""
    candidates: int
    best_cost: float


class TuningResult(NamedTuple):
    """The best gains found, and whether the robot stands with them."""

    tree: dict[str, Any]
    """The scenario's tables with the tuned values."""
    changes: list[tuple[Gain, float]]
    """Each changed gain with its new value."""
    initial_cost: float
    cost: float
    candidates: int
    standing: StandingVerdict
    parts: dict[Parts, PartsVerdict]
    cases: tuple[str, ...] = ()
    """The occupancies of the sockets that were tuned for; empty if there are no sockets."""


@machine_checked()
def tune_gains(
    source: WrittenScenario,
    kinds: Collection[Kind] = KINDS,
    *,
    modules: Sequence[Attach] = (),
    budget: int = BUDGET,
    processes: int = 1,
    on_progress: Callable[[Progress], None] = lambda _progress: None,
) -> TuningResult:
    """Tune a valid lockstep scenario. The result does not depend on `processes`.

    With sockets, a candidate's cost is the worst among empty sockets, the scheduled modules and
    `modules`. These must have passed `check_modules`.
    """
    gains = tunable_gains(source.tree, kinds)
    initial = scenario_with(source, gains, tuple(gain.start for gain in gains))
    reject_serial_chips(initial, "tune")
    cases = tuple(fixed_robots(initial, modules))
    budget *= MODULES_BUDGET_FACTOR if len(cases) > 1 else 1

    resolve = partial(scenario_with, source, gains)
    processes = processes if is_pure(initial, modules) else 1
    lookahead = Lookahead(partial(_evaluate, resolve, modules), processes)

    def evaluated(values: Values) -> Evaluation:
        to_beat = search.costs.get(search.accepted[-1], inf)
        result = lookahead.evaluate(values, to_beat, search.following(values))
        fraction = min(1.0, (search.work + result.work) / budget)
        so_far = [*search.costs.values(), result.cost]
        on_progress(Progress(fraction, len(so_far), min(so_far)))
        return result

    search = Search(gains, evaluated, budget)
    with closing(lookahead):
        search.run()
    sideways = body_gains(initial, kinds if search.best_cost < UNSTABLE else ())
    source, body_changes = _stabilised_sideways(source, gains, search.accepted[-1], sideways)
    resolve = partial(scenario_with, source, gains)
    verification = Verification(modules, VERIFY_MIN_S, VERIFY_MAX_S, processes=processes)
    best, verdict = _verify(search, resolve, verification)
    faults = _fault_notes(resolve(best), verification) if verdict.status == "fail" else []
    untried = [
        f"{socket} was tuned as an empty socket only; add --module {socket}=FILE"
        for socket in unused_sockets(initial, modules)
    ]
    untried += [] if initial.body is None else [TUNED_PLANAR]
    return TuningResult(
        tree_with(source.tree, gains, best),
        changed_gains(gains, best) + body_changes,
        search.costs[search.accepted[0]],
        search.costs[best],
        len(search.costs),
        verdict._replace(notes=(*verdict.notes, *untried, *faults)),
        verify_parts(resolve(best), verification),
        cases if initial.sockets else (),
    )


def _stabilised_sideways(
    source: WrittenScenario, gains: Sequence[Gain], best: Values, sideways: Sequence[Gain]
) -> tuple[WrittenScenario, list[tuple[Gain, float]]]:
    """Return the source with the `sideways` gains that suit the best servos, and the changes."""
    tuned = source._replace(tree=tree_with(source.tree, gains, best))
    values = stabilising_values(sideways, partial(scenario_with, tuned, sideways))
    tree = tree_with(source.tree, sideways, values)
    return source._replace(tree=tree), changed_gains(sideways, values)


def _fault_notes(scenario: Scenario, verification: Verification) -> list[str]:
    """Return a note if the scenario's faults are the reason why its robot does not stand."""
    fault_free = without_faults(scenario)
    if fault_free == scenario or not verification.standing(fault_free).stands:
        return []
    mode = "" if scenario.failsafe.operational else f"add {set_options(OPERATIONAL_OVERRIDES)}, or "
    problem = "the robot stands without the scenario's faults, but with them no gains were found"
    return [f"{problem}; {mode}reduce the faults"]


def _evaluate(
    resolve: Callable[[Values], Scenario], modules: Sequence[Attach], values: Values, to_beat: float
) -> Evaluation:
    try:
        scenario = resolve(values)
        check_modules(scenario, modules)
        if scenario.has_two_legs:  # Only the verification runs in 3D.
            return _worst(list(map(with_enough_steps, planar_robots(scenario).values())), to_beat)
        return _worst(list(fixed_robots(scenario, modules).values()), to_beat)
    except (ScenarioError, ModuleError) as error:  # For example, too stiff for `run.substeps`.
        note_error(error)
        return Evaluation(INVALID, RESOLVE_WORK)


def _worst(robots: Sequence[Scenario], to_beat: float) -> Evaluation:
    """Return the highest cost among the robots, or the first that rules the candidate out."""
    costs, work = {}, 0
    for i in reversed(range(len(robots))):  # The last have the most modules.
        costs[i], robot_work = evaluate(robots[i], to_beat)
        work += robot_work
        if costs[i] >= to_beat:
            break
    cost = max(costs.values())
    if cost < min(to_beat, FELL):  # Few candidates get this far, so the work is not counted.
        cost = min(max(costs[i] * parts_penalty(robots[i]) for i in costs), nextafter(FELL, 0.0))
    return Evaluation(cost, work)


def _verify(
    search: Search, resolve: Callable[[Values], Scenario], verification: Verification
) -> tuple[Values, StandingVerdict]:
    """Return the best candidate that stands with its own and with typical parts.

    Failing that, return the best that stands with its own, or else the one that stays up longest.
    The fallbacks are earlier improvements, evenly spaced back to the first that did not fall. If
    all fell, it is the initial gains: a slower linear growth does not always delay the fall.
    """
    *earlier, best = search.accepted
    fallbacks = [values for values in earlier if search.costs[values] < FELL] or search.accepted[:1]
    places = [len(fallbacks) * i // (VERIFIED_MAX - 1) for i in reversed(range(VERIFIED_MAX - 1))]
    verdicts: dict[Values, StandingVerdict] = {}
    work = 0.0
    for values in dict.fromkeys([best, *(fallbacks[place] for place in places)]):
        scenario = resolve(values)
        typical = with_parts(scenario, "typical")
        # The best candidate usually passes, so its verdict with typical parts is needed as well.
        robots = [scenario, typical] if values == best and search.best_cost < FELL else [scenario]
        verdicts[values] = verification.standings(robots)[0]
        if verdicts[values].stands and not verification.run_problems([typical])[0]:
            return values, verdicts[values]
        work += verdicts[values].simulated_s / scenario.run.tick_s * tick_work(scenario)
        if work > VERIFY_BUDGET:
            break
    return max(
        verdicts.items(),
        key=lambda entry: (entry[1].stands, entry[1].status != "fail", entry[1].simulated_s),
    )
