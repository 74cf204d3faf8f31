"""The causes of a run's failed elections: faults, or settings that do not suit the links.

Each failed election is attributed to the faults of the first group that has one during it:

1. Faults that no vote can pass: a cut, a missing board that others depend on, a crashed rule.
2. Faults of a board that was not driving its joint, if all boards agreed but none was enabled.
3. Links that lose or delay frames.
4. Any other fault of a link or a board, during the election or the epoch before it.

Pushes and duplicated frames are never named. Faults of one group can share an election.
"""

from collections import Counter
from collections.abc import Iterable, Iterator

import numpy as np

from decmesh.metrics.event_timeline import cut_spans, link_spans, sensor_lane, sensor_spans
from decmesh.metrics.faults import CAUSES_MAX, Fault, outages
from decmesh.recording.epochs import ELECTION_FAULTS, Epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.stability.election_network import late_ticks_max
from decmesh.stability.rounds import has_built_in_rounds, round_advice, set_options
from decmesh.tabular.columns import Flags
from protocol.robot.events import PERFECT, Admission, BoardFault, LinkParameters
from protocol.robot.scenario import Scenario
from protocol.robot.states import State


def explain_failed_elections(run: Trajectory, epochs: Epochs) -> str:
    """Name the faults that made elections fail, and the settings that `check` would change."""
    failed = _FailedElections(run, epochs)
    absences = list(outages(run))
    cuts, crashes = map(Fault.of, cut_spans(run)), _board_failures(run, of_rule=True)
    failed.attribute([*cuts, *_relay_outages(run, absences), *crashes])
    settings_may_matter = bool(failed.unexplained.any())

    board_faults = [*absences, *_board_failures(run, of_rule=False), *_sensor_faults(run)]
    agreed, winners = epochs.agreed()[failed.rows], epochs.enabled_boards[failed.rows]
    failed.attribute(board_faults, only=agreed & (winners == 0))
    failed.attribute(map(Fault.of, link_spans(run, _loss_and_delay)))
    if run.scenario.election.air is not None and not failed.unexplained.any():
        settings_may_matter &= any(link_spans(run, _delay))  # Its analysis is slow.

    fix = _settings_fix(run.scenario) if settings_may_matter else ""
    if not fix:
        others = [*map(Fault.of, link_spans(run, _without_duplicates)), *absences]
        failed.attribute(others, lasting_ticks=run.scenario.election.period_ticks)
    clauses = [_cause_text(run, failed.counts, len(failed.rows)), fix]
    if not fix and (rest := int(failed.unexplained.sum())):
        clauses.append(_unexplained_text(run.scenario, rest if failed.counts else None))
    return "; ".join(filter(None, clauses))


class _FailedElections:
    """The failed elections of a run, and the number that each fault explains."""

    def __init__(self, run: Trajectory, epochs: Epochs) -> None:
        self.rows = np.flatnonzero(epochs.failed(run.scenario.election))
        self.unexplained = np.ones(len(self.rows), dtype=bool)
        self.counts: Counter[Fault] = Counter()
        self._first_tick = epochs.first_tick[self.rows]
        self._latch_tick = epochs.latch_tick[self.rows]

    def attribute(
        self, group: Iterable[Fault], *, only: Flags | None = None, lasting_ticks: int = 0
    ) -> None:
        """Attribute unexplained elections to faults, whose effect lasts `lasting_ticks` longer."""
        candidates = self.unexplained.copy() if only is None else self.unexplained & only
        for fault in group:
            during = slice(
                np.searchsorted(self._latch_tick, fault.first_tick),
                np.searchsorted(self._first_tick, fault.end_tick + lasting_ticks),
            )
            if count := int(candidates[during].sum()):
                self.counts[fault] += count
                self.unexplained[during] &= ~candidates[during]


def _without_duplicates(link: LinkParameters) -> LinkParameters:
    return link._replace(duplicate=PERFECT.duplicate)


def _loss_and_delay(link: LinkParameters) -> LinkParameters:
    return _without_duplicates(link)._replace(cut=PERFECT.cut)


def _delay(link: LinkParameters) -> LinkParameters:
    return PERFECT._replace(delay_ticks=late_ticks_max(link))


def _relay_outages(run: Trajectory, absences: Iterable[Fault]) -> Iterator[Fault]:
    """Yield the outages of boards that forward votes between others."""
    adjacency, sockets = run.scenario.adjacency, run.scenario.sockets
    relays = {
        joint
        for joint, neighbours in zip(run.joints, adjacency, strict=True)
        if len(set(neighbours) - sockets) > 1
    }
    return (fault for fault in absences if fault.absent_joint in relays)


def _board_failures(run: Trajectory, *, of_rule: bool) -> Iterator[Fault]:
    """Yield the failures of election rules, or of controllers, until the board was replaced."""
    current: dict[int, Fault] = {}
    for tick, event in run.events:
        if isinstance(event, BoardFault) and (event.code in ELECTION_FAULTS) == of_rule:
            name = f"the failed {'election rule' if of_rule else 'controller'} of"
            current[event.board] = Fault(tick, run.end_tick, f"{name} {run.joints[event.board]}")
        elif isinstance(event, Admission) and event.board in current:
            yield current.pop(event.board)._replace(end_tick=tick)
    yield from current.values()


def _sensor_faults(run: Trajectory) -> Iterator[Fault]:
    """Yield the sensor faults during which their board was in the safe state."""
    boards = {sensor_lane(joint): board for board, joint in enumerate(run.joints)}
    for span in sensor_spans(run):
        rows = slice(*(max(tick - run.start_tick, 0) for tick in (span.first_tick, span.end_tick)))
        if (run.state[rows, boards[span.lane]] == State.SAFE).any():
            yield Fault.of(span)


def _cause_text(run: Trajectory, counts: Counter[Fault], failed: int) -> str:
    if not counts:
        return ""
    if list(counts.values()) == [failed]:
        return f"caused by {next(iter(counts)).describe(run)}"
    shown = sorted(counts.most_common(CAUSES_MAX))
    text = ", ".join(f"{count:,} by {fault.describe(run)}" for fault, count in shown)
    others = len(counts) - len(shown)
    more = f", others by {others:,} more fault{'s' if others > 1 else ''}" if others else ""
    return f"{text.replace(' by ', ' caused by ', 1)}{more}"


def _settings_fix(scenario: Scenario) -> str:
    """Return the advice of `check` for elections that fail even if no frame is lost."""
    if not has_built_in_rounds(scenario) or not (fix := round_advice(scenario).fix):
        return ""
    return f"the election settings do not suit these links, use {set_options(fix)}"


def _unexplained_text(scenario: Scenario, count: int | None) -> str:
    """List the parts of a robot that can fail an election without an injected fault."""
    election = scenario.election
    suspects = {
        "the custom election": election.rule is not None or scenario.has_step_boards,
        "external boards": bool(scenario.rig.commands),
        "missed deadlines": scenario.realtime is not None
        or any(board.clock.overrun_ticks or board.mcu for board in scenario.boards),
        "the bus": scenario.bus is not None,
        "the wireless channel": election.air is not None,
    }
    text = f"no injected fault explains {'them' if count is None else f'{count:,}'}"
    named = " and ".join(name for name, applies in suspects.items() if applies)
    return f"{text}, so check {named}" if named else text
