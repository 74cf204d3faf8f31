"""The rounds that a scenario's links need for one winner when no frame is lost (S13).

Enough rounds for the slowest path compensate for delay and jitter. Link parameters can change
during a run, so each link counts with its longest delay. Cuts made by events are deliberate and are
ignored. A bus adds delay and jitter to each link.
"""

from collections.abc import Iterable, Iterator
from functools import cache
from itertools import groupby
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.prediction.network import wireless_elections
from decmesh.prediction.network.bus import without_bus
from decmesh.prediction.network.election_network import (
    BOARDS_MAX,
    Links,
    crossing_rounds,
    epoch_timing,
    rounds_needed,
)
from decmesh.prediction.network.tree_flooding import THOUSANDTH
from decmesh.prediction.network.vote_flood import (
    REPEATS,
    misses_votes,
    rounds_suffice,
    sufficient_repeats,
)
from decmesh.recording.legs import leg_scenario
from decmesh.scenario.automatic_rounds import distances_from, eccentricity
from decmesh.scenario.bus_forecast import BusForecast, bus_forecast, with_bus_delay
from decmesh.scenario.timers import free_drift_ppm, has_skew
from plant_server.bus.links import largest_frame_sizes
from protocol.process.shell import set_options
from protocol.robot.compact_limits import ROUND_MAX
from protocol.robot.events import PERFECT, LinkChange, LinkParameters, LinkRepair, with_changes
from protocol.robot.link_conditions import late_ticks_max, loss_rate
from protocol.robot.link_traces import LinkTraces
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.quorum import majority, vote_round
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

WIRELESS_ROUNDS_MAX = 400


class Phase(NamedTuple):
    """Link parameters that apply from a tick on."""

    tick: int
    links: Links


class RoundAdvice(NamedTuple):
    """The election settings that a scenario's links need. See `Agreement` for the first fields."""

    rounds_needed: int | None
    fix: tuple[str, ...]
    never_complete: bool
    phases: list[Phase]
    """The links of the robot without its sockets, including the delays of a bus."""


def has_built_in_rounds(scenario: Scenario) -> bool:
    """Return whether the boards hold elections whose rounds the scenario sets."""
    return scenario.election.enabled and not scenario.has_step_boards


def has_loss(scenario: Scenario) -> bool:
    """Return whether a link loses frames at any time."""
    return any(loss_rate(link) for _, links in _phases(scenario) for link in links.values())


def longest_outage_ticks(scenario: Scenario) -> int:
    """Return the longest time in which a link loses every frame, if it ends within the run."""
    longest = 0
    starts: dict[tuple[int, int], int] = {}
    for tick, links in _phases(scenario, with_repairs=True):
        if tick >= scenario.run.ticks:
            break
        down = {pair for pair, link in links.items() if loss_rate(link) == 1.0}
        longest = max([longest, *(tick - starts[pair] for pair in starts.keys() - down)])
        starts = {pair: starts.get(pair, tick) for pair in down}
    return longest


def ignores_loss(scenario: Scenario, overrides: Iterable[str]) -> bool:
    """Return whether advice for lossless links sets the rounds or repeats of a lossy robot.

    A loss is negligible if one frame on every link gets through in 999 of 1,000 cases.
    """
    keys = "election.rounds=", f"{REPEATS}="
    return any(each.startswith(keys) for each in overrides) and any(
        sum(map(loss_rate, links.values())) >= THOUSANDTH for _, links in _phases(scenario)
    )


def leg_forecast(scenario: Scenario, leg: int) -> BusForecast | None:
    """Return the forecast of a leg's links, numbered as in `leg_scenario`.

    It includes the traffic of the other leg and of the ankle link where they share a line.
    """
    if (bus := bus_forecast(scenario)) is None:
        return None
    boards = scenario.legs[leg]
    links = tuple(
        link._replace(sender=link.sender - boards[0], receiver=link.receiver - boards[0])
        for link in bus.links
        if link.sender in boards and link.receiver in boards
    )
    return bus._replace(links=links)


def round_advice(
    scenario: Scenario, bus: BusForecast | None = None, *, with_slips: bool = True
) -> RoundAdvice:
    """Analyse a scenario that `has_built_in_rounds`, without executing custom code.

    For one of two legs, `bus` is its `leg_forecast`. Clocks with equal skews slip in different
    ticks. A run can end before that, so its verdict omits the spare round and repeat.
    """
    election, robot, bus = scenario.election, fixed_robot(scenario), bus or bus_forecast(scenario)
    if bus is not None:  # Sockets take part in the bus, but not in this analysis.
        kept = tuple(link for link in bus.links if max(link[:2]) < len(robot.boards))
        bus = bus._replace(links=kept)
    phases = link_phases(robot, bus)
    slowest = _slowest(phases)
    starved = bus is not None and any(link.starved for link in bus.links)
    needed = None if starved or free_drift_ppm(scenario) else _rounds_needed(robot, slowest)
    needed = None if needed is None else max(needed, _rounds_with_modules(scenario))
    if needed is not None and not can_count(scenario, needed):
        needed = None
    if needed is not None and needed > election.rounds and bus is not None:
        needed = _rounds_with_longer_frames(scenario, needed)
    timing = epoch_timing(robot)
    late = any(timing.rounds_for(late_ticks_max(link)) > 1 for link in slowest.values())
    if election.has_own_timers:  # A neighbour is awaited from its first vote on: only gaps count.
        late = any(
            late_ticks_max(link) > link.delay_ticks
            for _, links in phases
            for link in links.values()
        )
    never_complete = late and election.incomplete == "keep-last"
    fix = ["election.incomplete=each-side"] if never_complete else []
    slip_ticks = int(election.timer == "free" and has_skew(robot))
    lacks_repeats = needed is not None and misses_votes(
        robot, shortest_delays(phases), max(needed, election.rounds), slip_ticks * with_slips
    )
    if lacks_repeats:
        fix.append(f"{REPEATS}={sufficient_repeats(robot)}")
    needs_all = len(robot.boards) > 1 and not election.active_protocol.needs_majority
    if needed is not None and (lacks_repeats or (with_slips and needs_all)):
        needed += slip_ticks * can_count(scenario, needed + slip_ticks)
    if needed is not None and needed > election.rounds:
        fix += round_overrides(robot, needed)
    return RoundAdvice(needed, tuple(fix), never_complete, phases)


def can_count(scenario: Scenario, rounds: int) -> bool:
    """Return whether the rounds may be advised. A ring on a bus cannot change to full frames."""
    return rounds <= ROUND_MAX or not scenario.has_compact_copies


def rounds_after_fault(scenario: Scenario, bus: BusForecast | None = None) -> int | None:
    """Return the rounds after any one cut or unplugged board; None without spare links.

    For one of two legs, `bus` is its `leg_forecast`.
    """
    if not (scenario.spare_links and has_built_in_rounds(scenario)):
        return None
    slowest = _slowest(link_phases(scenario, bus or bus_forecast(scenario)))
    return max(rounds_needed(scenario, slowest, left) for left in scenario.network.after_faults())


def election_remedy(
    scenario: Scenario,
    bus: BusForecast | None = None,
    *,
    after_fault: bool = False,
    with_slips: bool = False,
) -> str:
    """Return the advice of `check` for elections that fail even if no frame is lost.

    With `after_fault`, it includes the rounds that the detours of spare links need. For one
    of two legs, `bus` is its `leg_forecast`.
    """
    if not has_built_in_rounds(scenario):
        return ""
    traced = [step.changes.get("delay_ticks", 0.0) for step in LinkTraces(scenario).steps]
    slowest = _slowest([*_phases(scenario)]).values() if traced else ()
    is_trace_slowest = bool(traced) and all(link.delay_ticks <= max(traced) for link in slowest)
    if scenario.has_two_legs:
        legs = [
            (leg_scenario(scenario, leg), leg_forecast(scenario, leg))
            for leg in range(len(scenario.legs))
        ]
        scenario, bus = max(legs, key=lambda leg: _most_rounds(*leg))
    fix = round_advice(scenario, bus, with_slips=with_slips).fix
    rounds = (rounds_after_fault(scenario, bus) if after_fault else None) or 0
    if rounds > scenario.election.rounds and can_count(scenario, rounds):
        overrides = *fix, *round_overrides(scenario, rounds)
        fix = tuple({each.partition("=")[0]: each for each in overrides}.values())
    causes = "links and timers" if scenario.election.has_own_timers else "links"
    if not fix:
        return ""
    if is_trace_slowest:  # The fix would allow for its longest delay in every hop.
        return "decmesh check has advice for this trace"
    advice = f"these {causes} need {set_options(fix)}"
    return advice + "; decmesh check also allows for lost frames" * ignores_loss(scenario, fix)


def fails_without_loss(scenario: Scenario, bus: BusForecast | None = None) -> bool:
    """Return whether the settings of a planar robot or a leg can fail a built-in election.

    Free timers can work with fewer rounds than `check` advises, so their votes are followed.
    """
    if not has_built_in_rounds(scenario):
        return False
    bus = bus or bus_forecast(scenario)
    _, fix, never_complete, phases = round_advice(scenario, bus, with_slips=False)
    is_irregular = (
        has_skew(scenario) or any(scheduled_modules(scenario)) or (bus and bus.overloaded)
    )
    lacks_only_rounds = fix and not (never_complete or fix[0].startswith(REPEATS))
    if scenario.election.timer != "free" or is_irregular or not lacks_only_rounds:
        return bool(fix)
    ages = {pair: int(link.delay_ticks) for pair, link in _slowest(phases).items()}
    return not rounds_suffice(fixed_robot(scenario), ages)


def must_fail(scenario: Scenario) -> bool:
    """Return whether elections fail in the best case too. The other analyses assume the worst."""
    election = scenario.election
    if election.has_own_timers:
        return free_drift_ppm(scenario) > 0.0
    if election.rule or scenario.realtime:
        return False
    if scenario.has_two_legs:
        return any(must_fail(leg_scenario(scenario, leg)) for leg in range(len(scenario.legs)))
    robot = fixed_robot(scenario)
    delays = constant_delays(robot)
    hop_rounds = {pair: 1 + delays.get(pair, 0) for pair in all_pairs(robot.adjacency)}
    if election.active_protocol.needs_majority:
        return not _can_gain_majority(robot, hop_rounds)
    return all(
        eccentricity(robot.adjacency, hop_rounds, {winner: 0}) > election.rounds
        for winner in range(len(robot.boards))
    )


def _can_gain_majority(robot: Scenario, hop_rounds: dict[tuple[int, int], int]) -> bool:
    """Return whether a claim can reach a majority before the vote, and its votes can return."""
    boards, rounds = range(len(robot.boards)), robot.election.rounds
    vote = vote_round(rounds)
    transit = [distances_from(robot.adjacency, hop_rounds, {board: 0}) for board in boards]

    def votes_for(winner: int) -> int:
        informed = (voter for voter, needed in transit[winner].items() if needed <= vote)
        return sum(vote + transit[voter][winner] <= rounds for voter in informed)

    return max(map(votes_for, boards)) >= majority(len(boards))


def _most_rounds(scenario: Scenario, bus: BusForecast | None) -> int:
    return rounds_after_fault(scenario, bus) or round_advice(scenario, bus).rounds_needed or 0


def round_overrides(scenario: Scenario, rounds: int) -> Iterator[str]:
    """Yield the override of the rounds, and those without which it would be rejected."""
    rounds = scenario.election.active_protocol.rounds_in_fitting_period(rounds)
    assert can_count(scenario, rounds)
    yield f"election.rounds={rounds}"
    if rounds > ROUND_MAX and scenario.run.link_frame == "compact":
        yield "run.link_frame=full"
    period_ticks = (rounds + 1) * epoch_timing(scenario).round_ticks
    if period_ticks > scenario.election.period_ticks:
        yield f"election.period_s={period_ticks * scenario.run.tick_s:.12g}"


def _rounds_with_longer_frames(scenario: Scenario, rounds: int) -> int | None:
    """Return the rounds needed on a bus once `rounds` are set, which can enlarge the frames."""
    period_ticks = max(scenario.election.period_ticks, rounds + 1)
    advised = replace(
        scenario,
        election=replace(scenario.election, rounds=rounds, period_ticks=period_ticks),
        run=replace(scenario.run, link_frame="full") if rounds > ROUND_MAX else scenario.run,
    )
    before, after = largest_frame_sizes(scenario), largest_frame_sizes(advised)
    if all(after[link] <= size for link, size in before.items()):
        return rounds
    needed = round_advice(advised, with_slips=False).rounds_needed
    return None if needed is None else max(rounds, needed)


def _rounds_with_modules(scenario: Scenario) -> int:
    """Return the most rounds that any scheduled set of modules needs; 0 if there is none."""
    needed = 0
    for modules in scheduled_modules(scenario):
        robot = fixed_robot(without_bus(scenario), modules)
        crossing = crossing_rounds(robot, _slowest(list(_phases(robot))))
        needed = max(needed, scenario.election.active_protocol.rounds_needed(crossing))
    return needed


def link_phases(scenario: Scenario, bus: BusForecast | None) -> list[Phase]:
    """Return the links at the start and after each change, including the delays of a bus."""
    if bus is None:
        return list(_phases(scenario))
    return [
        Phase(tick, {e[:2]: with_bus_delay(links.get(e[:2], PERFECT), e) for e in bus.links})
        for tick, links in _phases(scenario)
    ]


def _phases(scenario: Scenario, *, with_repairs: bool = False) -> Iterator[Phase]:
    @cache  # A trace repeats a few changes thousands of times.
    def changed(link: LinkParameters, *changes: tuple[str, float]) -> LinkParameters:
        return with_changes(link, dict(changes))._replace(cut=link.cut)

    links = dict(scenario.initial_link_faults)
    yield Phase(0, dict(links))
    for tick, events in groupby(scenario.events, key=lambda event: event.tick):
        commands = [event.command for event in events]
        for command in commands:
            if isinstance(command, LinkChange | LinkRepair):
                for pair in command.pairs or all_pairs(scenario.adjacency):
                    before = links.pop(pair, PERFECT)
                    if isinstance(command, LinkChange):
                        links[pair] = changed(before, *command.changes.items())
        if with_repairs or any(isinstance(command, LinkChange) for command in commands):
            yield Phase(tick, dict(links))


def shortest_delays(phases: list[Phase]) -> dict[tuple[int, int], int]:
    """Return each link's shortest delay over all phases, in ticks."""
    return {
        pair: int(min(phase.links.get(pair, PERFECT).delay_ticks for phase in phases))
        for pair in phases[0].links
    }


def constant_delays(scenario: Scenario) -> dict[tuple[int, int], int]:
    """Return the delay that each link has at least from the release on, if it has one."""
    phases = {phase.tick: phase for phase in _phases(scenario, with_repairs=True)}
    return {pair: ticks for pair, ticks in shortest_delays([*phases.values()]).items() if ticks}


def _slowest(phases: list[Phase]) -> Links:
    """Return each link's longest delay over all phases, without its loss."""
    late: dict[tuple[int, int], float] = {}
    for pair, link in dict.fromkeys(state for phase in phases for state in phase.links.items()):
        late[pair] = max(late.get(pair, 0.0), late_ticks_max(link))
    return {pair: PERFECT._replace(delay_ticks=ticks) for pair, ticks in late.items()}


def _rounds_needed(scenario: Scenario, links: Links) -> int | None:
    """Return the rounds needed for one winner, or None if no such number was found.

    Wireless elections need the rounds that cross the network, and more to silence the losers.
    """
    crossing, n = rounds_needed(scenario, links), len(scenario.boards)
    if scenario.election.air is None or n > BOARDS_MAX:
        return crossing
    simulated_rounds = min((n + 2) * crossing + 4, WIRELESS_ROUNDS_MAX)
    failed = (wireless_elections.winners(scenario, links, simulated_rounds) != 1).any(axis=0)
    return None if failed[-1] else max(crossing, int(failed.sum()) + 1)
