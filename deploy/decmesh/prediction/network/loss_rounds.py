"""The rate at which a robot's links make its elections fail, and the rounds that make it rare.

`tree_flooding` is exact for constant links without jitter. Otherwise each link counts with its
highest loss and its longest delay, which gives an upper bound. As in `rounds`, the cuts and unplugs
of events are deliberate and are ignored.

Every built-in protocol is one or two floods, so the same recursion bounds them all:

- An event-triggered board makes only `repeats` attempts to cross a link.
- With gossip, each timer can be one transit ahead of its sender's, so each hop loses that time.
- Free timers lose the spread of their offsets.
- A quorum has two floods, to a majority and back.
- Of several spare links, the flood to all boards uses only one.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from itertools import pairwise
from math import inf
from typing import NamedTuple

import numpy as np

from decmesh.prediction.network import tree_flooding
from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.election_network import crossing_rounds, rounds_needed
from decmesh.prediction.network.expired_samples import expired_sample
from decmesh.prediction.network.rounds import has_built_in_rounds, link_phases
from decmesh.prediction.network.tree_flooding import Failures
from decmesh.prediction.network.vote_flood import sufficient_repeats, vote_repeats
from decmesh.recording.legs import leg_scenario
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.timers import free_drift_ppm, has_skew, leases_can_overlap, timer_spread_ticks
from decmesh.tabular.columns import Floats
from module_agent.firmware.failsafe.parameters import TIMEOUT_TICKS
from protocol.robot.election_protocols import BUILT_IN_PROTOCOLS, SLIP_ROUNDS
from protocol.robot.events import PERFECT, LinkCommand, LinkParameters
from protocol.robot.link_conditions import is_down, late_ticks_max, loss_rate
from protocol.robot.network import Link, without_links
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

ROUNDS_MAX = 5000
"""With long bursts, the time of the analysis grows with the square of the rounds."""


class LossRounds(NamedTuple):
    """The elections that fail because of the links, with the scenario's rounds."""

    mean: Failures
    """The values if every board is equally likely to be the most urgent."""
    worst: Failures
    """The values if the worst-placed board always is."""
    bound_reason: str | None
    """The reason why the values are only upper bounds; None if they are exact."""

    def unbounded(self) -> LossRounds:
        """Withdraw bounds that ignore a worst case in which even lossless links fail."""
        if self.bound_reason is None or self.worst.rate >= 1.0:
            return self
        return self._replace(mean=self.mean._replace(rate=1.0), worst=self.worst._replace(rate=1.0))


class _Tree(NamedTuple):
    """Boards that elect together, and the parameters that each link has at any time.

    One spare link can close a ring. Copies on a detour travel in the same frames as the votes.
    """

    robot: Scenario
    links: dict[Link, set[LinkParameters]]
    voters: int

    @property
    def slowest(self) -> dict[Link, LinkParameters]:
        return {pair: max(links, key=late_ticks_max) for pair, links in self.links.items()}

    @property
    def ordered_boards(self) -> tuple[Sequence[int], Sequence[int]]:
        """The boards in the order of `failure_rates`, and their parents."""
        robot, spares = self.robot, self.robot.spare_links
        if not spares:
            return range(len(robot.boards)), robot.structure.parents
        rings = [without_links(robot.adjacency, {*spares} - {kept}) for kept in spares]
        fastest = min(rings, key=partial(crossing_rounds, robot, self.slowest))
        ordered = tree_flooding.rooted(fastest)
        assert ordered is not None
        return ordered


def loss_rounds(scenario: Scenario) -> LossRounds | None:
    """Analyse the links; None if they fail no election, or if the recursion does not apply."""
    if not _is_flooding(scenario):
        return None
    trees = _trees(scenario)
    links = {link for tree in trees for each in tree.links.values() for link in each}
    if not links or any(map(is_down, links)):
        return None
    rounds, repeats = scenario.election.rounds, vote_repeats(scenario)
    lossless = max(rounds_needed(tree.robot, tree.slowest) for tree in trees)
    reason = _model_reason(scenario, trees)
    if not any(map(loss_rate, links)) and (rounds >= lossless or reason or repeats < inf):
        return None
    found = tree_flooding.failures(
        partial(_curves, scenario, trees, repeats),
        rounds=rounds,
        lossless_rounds=lossless,
        rounds_max=int(min(rounds_max(scenario), max(rounds, lossless * repeats))),
    )
    if found is None:
        return None
    mean, worst = (each.with_at_least(lossless * (not _is_plain(scenario))) for each in found)
    return LossRounds(mean, worst, reason or _bound_reason(scenario, trees, links))


def worst_rates(scenario: Scenario, repeats: float, rounds: int) -> Floats:
    """Return the worst-placed winner's rate after 0 to `rounds` rounds; see `loss_rounds`."""
    return np.asarray(_curves(scenario, _trees(scenario), repeats, rounds)[1])


def longest_crossing(scenario: Scenario) -> int:
    """Return the rounds in which a vote crosses the network if no frame is lost."""
    return max(crossing_rounds(tree.robot, tree.slowest) for tree in _trees(scenario))


def isolated_share(scenario: Scenario) -> float:
    """Estimate the share of the time in which outages isolate the worst-placed board (S28)."""
    if not scenario.failsafe.operational:
        return 0.0
    every_ticks, worst = scenario.bus_every_ticks, 0.0
    ticks = TIMEOUT_TICKS + 2 * (every_ticks - 1)

    @cache
    def waiting(link: LinkParameters) -> Floats:  # The timeout follows progress, and not age.
        return tree_flooding.not_crossed(link._replace(delay_ticks=0.0), ticks + 1, every_ticks)

    def silent(tree: _Tree, link: Link) -> float:
        ways = (np.max([*map(waiting, _worst(tree.links[way]))], 0) for way in (link, link[::-1]))
        return float(tree_flooding.no_answer(*ways)[-1])

    for tree in _trees(scenario):
        shares = [0.0]
        for child, parent in enumerate(tree.robot.structure.parents[1:], start=1):
            detour = tree.robot.network.detours.get((parent, child), ())
            bypass = min(sum(silent(tree, hop) for hop in pairwise(detour)), 1.0) if detour else 1.0
            shares.append(shares[parent] + silent(tree, (parent, child)) * bypass)
        worst = max(worst, *shares)
    return min(worst, 1.0)


def rounds_max(scenario: Scenario) -> int:
    """Return the most rounds that are analysed."""
    return tree_flooding.RING_ROUNDS_MAX if scenario.spare_links else ROUNDS_MAX


def may_isolate(scenario: Scenario, under_loss: LossRounds | None, lossless: int | None) -> bool:
    """Return whether the links isolate a board in more than about one election in a million.

    An isolated winner is not enabled (S28), which the recursion omits. An outage that isolates a
    board also delays a vote by the timeout, so the spare rounds for that goal reveal it. Without
    `has_tight_rounds` they do not, and only `isolated_share` has the outages.
    """
    if expired_sample(scenario) is not None:
        return True
    if under_loss is None or lossless is None or not scenario.failsafe.operational:
        return False
    if not has_tight_rounds(scenario):
        return False
    rounds = under_loss.worst.rounds_per_million
    every_ticks = scenario.bus_every_ticks
    return rounds is None or rounds - lossless > TIMEOUT_TICKS + 2 * (every_ticks - 1)


def has_tight_rounds(scenario: Scenario) -> bool:
    """Return whether the recursion models the protocol, the timers and every spare link."""
    return _is_plain(scenario) and _model_reason(scenario, _trees(scenario)) is None


def is_wired_built_in(scenario: Scenario) -> bool:
    """Return whether a built-in protocol elects the most urgent board over cables, in lockstep."""
    election = scenario.election
    return (
        has_built_in_rounds(scenario)
        and election.rule is None
        and election.protocol in BUILT_IN_PROTOCOLS
        and not election.params.get("threshold_rad")
        and election.air is None
        and scenario.realtime is None
    )


def _is_flooding(scenario: Scenario) -> bool:
    """Return whether an election fails only if a candidate or a vote is too late."""
    return (
        is_wired_built_in(scenario)
        and scenario.election.incomplete != "keep-last"
        and not (free_drift_ppm(scenario) or leases_can_overlap(scenario))
        and not is_overloaded(scenario)
    )


def _is_plain(scenario: Scenario) -> bool:
    election = scenario.election
    return election.active_protocol.sends_plain_maximum and not election.has_own_timers


def _trees(scenario: Scenario) -> list[_Tree]:
    # By tick, because an event at the start replaces the initial parameters.
    phases = dict(link_phases(scenario, bus_forecast(scenario))).values()
    trees = []
    for robot, boards in _electorates(scenario):
        links = {
            (a, b): {each.get((boards[a], boards[b]), PERFECT) for each in phases}
            for a, b in all_pairs(robot.adjacency)
        }
        trees.append(_Tree(robot, links, sum(board in scenario.built_in for board in boards)))
    return [tree for tree in trees if tree.links]


def _electorates(scenario: Scenario) -> Iterator[tuple[Scenario, Sequence[int]]]:
    """Yield each of two legs, or the robot with each set of modules, and its boards' indices."""
    if scenario.has_two_legs:
        yield from ((leg_scenario(scenario, leg), each) for leg, each in enumerate(scenario.legs))
    else:
        for modules in ({}, *scheduled_modules(scenario)):
            yield fixed_robot(scenario, modules), [*scenario.built_in, *sorted(modules)]


def _model_reason(scenario: Scenario, trees: Sequence[_Tree]) -> str | None:
    if scenario.election.has_own_timers:
        return "the timers count with their largest lag"
    if scenario.election.active_protocol.needs_majority:
        return "only the nearest majority counts"
    if any(len(tree.robot.spare_links) > 1 for tree in trees):
        return "only one spare link counts"
    return None


def _bound_reason(
    scenario: Scenario, trees: Sequence[_Tree], links: Iterable[LinkParameters]
) -> str | None:
    if scenario.bus is not None and scenario.bus.every_ticks > 1:
        return "the bus carries only some of the frames"
    if (bus := bus_forecast(scenario)) is not None and any(link.late_ticks for link in bus.links):
        return "frames wait for the bus"
    if any(late_ticks_max(link) > link.delay_ticks for link in links):
        return "the delay varies"
    if any(event.tick and isinstance(event.command, LinkCommand) for event in scenario.events):
        return "events change the links"
    if any(tree.links != trees[0].links for tree in trees):
        return "the legs differ" if scenario.has_two_legs else "modules are attached"
    return None


def _curves(scenario: Scenario, trees: Sequence[_Tree], repeats: float, rounds: int) -> Floats:
    every_ticks, gossips = scenario.bus_every_ticks, scenario.election.timer == "gossip"
    flood_rounds = rounds // 2 + 1 if scenario.election.active_protocol.needs_majority else rounds
    spare_repeats = repeats - sufficient_repeats(scenario)

    @cache
    def not_crossed(link: LinkParameters, lag_ticks: float) -> Floats:
        link = link._replace(delay_ticks=link.delay_ticks + lag_ticks)
        waiting = tree_flooding.not_crossed(link, flood_rounds, every_ticks)
        if (last_attempt := 1 + link.delay_ticks + spare_repeats) < flood_rounds:
            return np.asarray(np.maximum(waiting, waiting[max(int(last_attempt), 0)]))
        return waiting

    def curve(tree: _Tree) -> Floats:
        @cache
        def waiting(sender: int, receiver: int) -> Floats:
            # A timer follows the fastest frames, which come from the receiver.
            lag_ticks = gossips * (1 + max(e.delay_ticks for e in tree.links[receiver, sender]))
            links = _worst(tree.links[sender, receiver])
            return np.asarray(np.max([not_crossed(link, lag_ticks) for link in links], axis=0))

        return tree_flooding.mean_and_worst(_rates(scenario, tree, waiting, rounds))

    return np.asarray(np.max([*map(curve, trees)], axis=0))


def _rates(
    scenario: Scenario, tree: _Tree, waiting: Callable[[int, int], Floats], rounds: int
) -> Floats:
    """Return the probability of a failed election by most urgent board and by rounds."""
    election, (boards, parents) = scenario.election, tree.ordered_boards
    margin = election.has_own_timers * has_skew(scenario) * SLIP_ROUNDS
    margin += (election.timer == "free") * timer_spread_ticks(scenario)

    def flood(way: int) -> Floats:
        rates = tree_flooding.failure_rates(
            parents, lambda *a: waiting(*(boards[i] for i in a[::way]))
        )
        return np.asarray(rates[np.argsort(boards)])

    if not election.active_protocol.needs_majority:
        rates = flood(1)
        return rates[:, np.maximum(np.arange(rates.shape[1]) - margin, 0)]
    floods = [tree_flooding.majority_rates(tree.robot.adjacency, tree.voters, waiting)]
    if tree.robot.spare_links:  # A second route to all boards can beat one route to a majority.
        floods.append((flood(1), flood(-1)))
    has_promises = election.active_protocol.has_promises
    bounds = [
        tree_flooding.quorum_rates(e, rounds, has_promises=has_promises, margin=margin)
        for e in floods
    ]
    return np.asarray(np.min(bounds, axis=0))


def _worst(links: set[LinkParameters]) -> set[LinkParameters]:
    """Combine each kind of burst, as these have no order, with the highest loss and delay."""
    highest = {
        "loss": max(link.loss for link in links),
        "corrupt": max(link.corrupt for link in links),
        "delay_ticks": max(map(late_ticks_max, links)),
    }
    return {link._replace(**highest, jitter_ticks=0.0, reorder=0.0) for link in links}
