"""The tables with which a scenario that extends `paper` repeats a series.

Only one command acts per tick (S15), so all that lasts for a whole election is set in the pause
before it. Boards are replaced at its start, which gives them time to join. Links and references
change at its end. The first election has no pause, so tables set its conditions.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.results import Conditions, Series
from decmesh.studies.consensus.exact.series import SeriesNetwork

TICKS_PER_S = 1000
_SETUP_TICKS = 10
"""Room for three references and four arcs."""

Table = dict[str, Any]
Event = tuple[int, Table]
"""A tick, and the other keys of an event."""


def series_tables(
    case: ConsensusCase, series: Series, joints: Sequence[str], scale_deg: float
) -> Table | None:
    """Return the tables `board`, `link` and `event`; None if two commands need the same tick.

    `joints` has the joint of each board, and `scale_deg` is the error per unit of urgency.
    """
    network, elections = SeriesNetwork(case), series.elections
    links, changes = _link_changes(network, elections, joints)
    events = [
        *changes,
        *_replacements(network.case, elections, joints),
        *_references(network.case, elections, joints, scale_deg),
    ]
    if len(dict(events)) < len(events):
        return None
    boards = {
        joint: {"initial_deg": 0.0, "reference_deg": round(scale_deg * urgency, 12)}
        for joint, urgency in zip(joints, elections[0].urgencies, strict=True)
    }
    timed = [{"at_s": tick / TICKS_PER_S} | keys for tick, keys in sorted(dict(events).items())]
    tables = {"board": boards, "link": links, "event": timed}
    return {name: table for name, table in tables.items() if table}


def _references(
    case: ConsensusCase, elections: Sequence[Conditions], joints: Sequence[str], scale_deg: float
) -> Iterator[Event]:
    """Set the urgencies. Short pulses of alternating sign hardly move the body."""
    for epoch, conditions in enumerate(elections):
        start = epoch * case.period_ticks
        for board in set(range(case.boards)) - conditions.absent:
            keys = {"do": "reference", "joint": joints[board]}
            angle_deg = round((-1) ** epoch * scale_deg * conditions.urgencies[board], 12)
            if epoch:
                yield start - _SETUP_TICKS + board, keys | {"reference_deg": angle_deg}
            yield start + case.rounds + 1 + board, keys | {"reference_deg": 0.0}


def _replacements(
    case: ConsensusCase, elections: Sequence[Conditions], joints: Sequence[str]
) -> Iterator[Event]:
    for epoch, conditions in enumerate(elections[1:]):
        before = elections[epoch].absent
        ticks = count(epoch * case.period_ticks + case.rounds + 1 + case.boards)
        for board in sorted((conditions.absent | conditions.restarted) - before):
            yield next(ticks), {"do": "unplug", "joint": joints[board]}
        for board in sorted((before | conditions.restarted) - conditions.absent):
            yield next(ticks), {"do": "plug", "joint": joints[board]}


def _link_changes(
    network: SeriesNetwork, elections: Sequence[Conditions], joints: Sequence[str]
) -> tuple[list[Table], list[Event]]:
    """Return the initial faults and their changes. A loss in tick r hits round r (S14)."""
    case, links, events = network.case, [], []
    for slot, (sender, receiver) in enumerate(network.frames, len(joints)):
        arc = {"link": f"{joints[sender]}-{joints[receiver]}", "one_way": True}
        current = {"loss": 0.0, "delay_ms": 0}
        for epoch, conditions in enumerate(elections):
            delays = (late.rounds for late in conditions.late if late[:2] == (sender, receiver))
            delay_ms = next(delays, 0)
            for round_ in range(1, case.rounds + 1):
                is_lost = (round_, sender, receiver) in conditions.lost
                wanted = {"loss": float(is_lost), "delay_ms": delay_ms}
                changed = {key: value for key, value in wanted.items() if value != current[key]}
                current = wanted
                if changed and (epoch, round_) == (0, 1):
                    links.append(arc | changed)
                elif changed:
                    offset = round_ if round_ > 1 else slot - _SETUP_TICKS
                    keys = {"do": "faults"} | arc | changed
                    events.append((epoch * case.period_ticks + offset, keys))
    return links, events
