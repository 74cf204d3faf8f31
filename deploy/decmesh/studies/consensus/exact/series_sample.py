"""A sample of series with lasting faults, which can find several winners but cannot exclude them.

Timeouts, leases, terms and tokens fail only after several elections, or after a fault that the
search does not have. Losses that are drawn anew for each frame almost never keep a link down for
that long. A series therefore consists of phases, in each of which the faults stay the same.

Series that only lose frames run first, because only their failures contradict `never`. The seed
and the case determine the sample, so its result is the same on every machine.
"""

from collections.abc import Iterator
from functools import partial
from math import ceil
from random import Random
from typing import NamedTuple

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.other_values import random_elections
from decmesh.studies.consensus.exact.results import (
    Conditions,
    ExactResult,
    LateArc,
    Outcome,
    SeriesSample,
)
from decmesh.studies.consensus.exact.rule_modules import RuleModules
from decmesh.studies.consensus.exact.series import SeriesNetwork
from decmesh.studies.consensus.exact.series_shrinking import shrunk
from decmesh.studies.consensus.rule_network import ProtocolFailedError
from module_agent.custom.sandbox import SandboxedRule


class _Kind(NamedTuple):
    """A group of series that are drawn alike."""

    series: int
    elections: int
    phases: tuple[int, ...]
    """The lengths of a phase in elections, all equally likely."""
    late: bool = False
    restarts: bool = False


LONGEST_PHASE = 60
_SHORT = (1, 1, 1, 1, 1, 2, 3, 5, 12)
_KINDS = (
    _Kind(40, 25, _SHORT),
    _Kind(6, 2 * LONGEST_PHASE, (5, LONGEST_PHASE, LONGEST_PHASE)),
    _Kind(40, 25, (1, 1, 1, 2), late=True),
    _Kind(30, 25, _SHORT, restarts=True),
    _Kind(50, 25, _SHORT, late=True, restarts=True),
)
_STEADY, _ABSENCE = 0.3, 0.15
"""The shares of the phases that keep one order of urgencies, and that lack a board."""
_BOTH_WAYS, _FAULTY = 0.7, 1 / 3
"""The share of the partitions that cut both directions, and of the arcs or frames that are lost."""
_FULL_SAMPLE_VOTES = 60
"""If an election has more votes than this, the number of series falls in proportion."""


def with_series(result: ExactResult) -> ExactResult:
    """Add the sample for a custom rule, unless a first election already has several winners."""
    found = result.outcomes[Outcome.SEVERAL_WINNERS]
    is_refuted = found.distinct.example or found.tied.example or found.sampled
    if result.case.variant.protocol.source is None or is_refuted:
        return result
    return result._replace(sample=sample(result.case))


def sample(case: ConsensusCase) -> SeriesSample:
    """Return the sample for a custom rule that the search has accepted.

    Private modules for each board would double the time. One copy for all boards is equivalent
    unless it holds state, which the search has excluded only for a first election.
    """
    protocol = case.variant.protocol
    assert protocol.source is not None
    rule = RuleModules(protocol.source)
    if not rule.initial.caches:
        factory = partial(SandboxedRule, rule.cls, params=dict(protocol.params))
        found = rule.modules.call(_sample, SeriesNetwork(case, factory))
        if not (rule.modules.call(rule.changed_variable) or rule.modules.call(rule.new_imports)):
            return found
    return _sample(SeriesNetwork(case))


def _sample(network: SeriesNetwork) -> SeriesSample:
    """Run series until one has several winners, and shrink that one."""
    error = None
    for elections in _all_series(network):
        try:
            failure = network.failure(elections)
        except ProtocolFailedError as failed:
            error = error or str(failed)
            continue
        if failure is not None:
            count = network.elections_run
            return SeriesSample(count, shrunk(network, failure), error)
    return SeriesSample(network.elections_run, None, error)


def _all_series(network: SeriesNetwork) -> Iterator[list[Conditions]]:
    case, random = network.case, Random(network.case.seed)  # noqa: S311 - seeded test patterns
    share = min(1.0, _FULL_SAMPLE_VOTES / (case.boards * (case.rounds + 1)))
    for kind in _KINDS:
        for _ in range(ceil(share * kind.series)):
            yield _series(network, kind, random)
        if kind is _KINDS[0]:
            # `other_values` cannot report a failure that needs the earlier ones of these.
            yield [Conditions(each, frozenset(lost)) for each, lost in random_elections(case)]


def _series(network: SeriesNetwork, kind: _Kind, random: Random) -> list[Conditions]:
    boards, series = range(network.case.boards), list[Conditions]()
    values = [(board + 1) / 10 for board in boards]
    while len(series) < kind.elections:
        phase, is_steady = _link_faults(network, kind, random), random.random() < _STEADY
        if kind.restarts and random.random() < _ABSENCE:
            phase = phase._replace(absent=frozenset({random.choice(boards)}))
        for number in range(random.choice(kind.phases)):
            if not (number and is_steady):
                phase = phase._replace(urgencies=tuple(random.sample(values, len(values))))
            count = random.choice((0, 0, 0, 0, 1, 1, 1, 2)) if kind.restarts else 0
            restarted = frozenset(random.choices(boards, k=count)) - phase.absent
            series.append(phase._replace(restarted=restarted))
    return [series[0].with_all_boards(), *series[1 : kind.elections]]


def _link_faults(network: SeriesNetwork, kind: _Kind, random: Random) -> Conditions:
    """Draw the lost and the late frames of a phase."""
    case, arcs, late = network.case, list(network.frames), list[LateArc]()
    shapes = ["perfect", "partition", "partition", "arcs", "frames", *["late"] * 4 * kind.late]
    shape, cut = random.choice(shapes), []
    if shape == "partition":
        # Independent cuts would rarely separate a board that has many links.
        side = random.sample(range(case.boards), random.randint(1, max(1, case.boards - 1)))
        cut = [arc for arc in arcs if arc[0] in side and arc[1] not in side]
        if random.random() < _BOTH_WAYS:
            cut += [arc for arc in arcs if arc[1] in side and arc[0] not in side]
    elif shape == "arcs":
        cut = [arc for arc in arcs if random.random() < _FAULTY]
    elif shape == "late":
        # A frame that is R rounds late misses its election, like a lost one.
        delays = {arc: random.choice((0, 0, 1, *range(case.rounds + 1))) for arc in arcs}
        cut = [arc for arc in arcs if delays[arc] == case.rounds]
        late = [LateArc(*arc, delays[arc]) for arc in arcs if 0 < delays[arc] < case.rounds]
    lost = [frame for arc in cut for frame in network.frames[arc]]
    if shape == "frames":
        lost = [f for arc in arcs for f in sorted(network.frames[arc]) if random.random() < _FAULTY]
    return Conditions((), frozenset(lost), frozenset(late))
