from dataclasses import fields, replace
from math import nan
from random import Random
from typing import Any

import numpy as np
import pytest

from decmesh.recording.epochs import NOT_KNOWN, Epochs, epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.load import load
from protocol.robot.cadence import cadence_of
from protocol.robot.scenario import Scenario
from tests.decmesh.recordings import run
from tests.realtime.robot import Host, RealtimeRobot
from tests.recorded import recorded_trajectory


def required_epochs(run: Trajectory) -> Epochs:
    elections = epochs(run)
    assert elections is not None
    return elections


@pytest.fixture(scope="module")
def lossy() -> Trajectory:
    return run("lossy", "run.duration_s=3")


def test_original_controller_has_no_epochs() -> None:
    assert epochs(run("paper", "election.enabled=false", "run.duration_s=0.2")) is None


def test_an_epoch_counts_once_its_last_round_has_run() -> None:
    for duration_s, expected in ((0.102, 1), (0.103, 2)):
        elections = required_epochs(run("paper", f"run.duration_s={duration_s}"))
        assert elections.number.tolist() == list(range(expected))
        assert elections.latch_tick.tolist() == [2, 102][:expected]


@pytest.mark.slow
def test_known_after_matches_a_naive_implementation(lossy: Trajectory) -> None:
    """Compare with a naive implementation that goes board by board and round by round."""
    elections, rounds = required_epochs(lossy), lossy.scenario.election.rounds
    for row, first in enumerate(elections.first_tick):
        began = list(zip(lossy.urgency[first], lossy.candidate[first], strict=True))
        maximum = max(began)
        for board in range(3):
            knows = [
                (lossy.urgency[first + r, board], lossy.candidate[first + r, board]) == maximum
                for r in range(rounds + 1)
            ]
            expected = knows.index(True) if True in knows else NOT_KNOWN
            assert elections.known_after[row, board] == expected
    assert NOT_KNOWN in elections.known_after


@pytest.mark.slow
def test_all_agree_when_the_last_member_knows(lossy: Trajectory) -> None:
    elections = required_epochs(lossy)
    last = elections.known_after.max(axis=1)
    never = (elections.known_after == NOT_KNOWN).any(axis=1)
    assert np.array_equal(elections.agreed_after, np.where(never, NOT_KNOWN, last))


@pytest.mark.slow
def test_an_unplugged_board_is_not_a_member() -> None:
    elections = required_epochs(run("hotplug", "run.duration_s=6"))
    away = (elections.first_tick >= 3000) & (elections.first_tick < 5000)
    assert not elections.members[away, 2].any()
    assert elections.members[~away & (elections.first_tick < 3000)].all()
    assert np.isnan(elections.w_rad[away, 2]).all()
    assert (elections.known_after[away, 2] == NOT_KNOWN).all()
    assert (elections.agreed_after[away] != NOT_KNOWN).all()
    assert (elections.enabled_boards == 1).all()


@pytest.mark.slow
def test_tied_urgencies_go_to_the_higher_board(lossy: Trajectory) -> None:
    tied = replace(lossy, urgency=np.ones_like(lossy.urgency))
    boards = np.broadcast_to(np.arange(3), lossy.candidate.shape)
    elections = required_epochs(replace(tied, candidate=boards))
    assert (elections.known_after[:, 2] == 0).all()
    assert (elections.known_after[:, :2] == NOT_KNOWN).all()


@pytest.mark.slow
@pytest.mark.parametrize("ticks", [0, 1, 2])
def test_in_realtime_a_board_may_be_some_ticks_ahead(ticks: int) -> None:
    """A board begins an epoch, and leaves the previous one, by its own estimate of the time."""
    scenario = load("paper", ["run.mode=realtime", "run.duration_s=0.5"])
    recorded = recorded_trajectory(RealtimeRobot(scenario, Host()).spool())
    names = ("state", "enabled", "epoch", "round", "urgency", "candidate")
    ahead = {name: getattr(recorded, name).copy() for name in names}
    for column in ahead.values():
        column[: len(column) - ticks, 1] = column[ticks:, 1]
    shifted, exact = epochs(replace(recorded, **ahead)), epochs(recorded)
    assert shifted is not None
    assert exact is not None
    assert shifted.members.all()
    assert np.isfinite(shifted.w_rad).all()
    np.testing.assert_array_equal(shifted.enabled, exact.enabled)
    np.testing.assert_array_equal(shifted.w_rad, exact.w_rad)


def random_run(scenario: Scenario, ticks: int, seed: int) -> Trajectory:
    """Return a synthetic run with random election data.

    Boards join and leave at any time and begin epochs a few ticks early or late. Many urgencies are
    tied, and the candidates are arbitrary.
    """
    rng, period = Random(seed), scenario.election.period_ticks
    cadence = cadence_of(scenario)
    per_round = 1 if cadence is None else cadence.ticks_per_round
    shape = ticks, len(scenario.joints)
    log: dict[str, Any] = {
        name: np.zeros(shape, np.int64) for name in ("enabled", "round", "candidate", "state")
    }
    log["epoch"] = np.full(shape, -1)
    urgency = np.zeros(shape)
    for board in range(shape[1]):
        present, best = True, (0.0, board)
        for tick in range(ticks):
            ahead = 0 if cadence is None else (board - 1) * per_round // 2
            epoch, since = divmod(tick + ahead, period)
            present ^= rng.random() < 0.03 / per_round
            if since == 0 or tick == 0:
                best = rng.choice((0.25, 0.5, 0.5)), board
            elif since % per_round == 0 and rng.random() < 0.6:
                best = max(best, (rng.choice((0.25, 0.5)), rng.randrange(shape[1])))
            if present:
                urgency[tick, board], log["candidate"][tick, board] = best
                log["epoch"][tick, board] = epoch
                log["round"][tick, board] = min(since // per_round, scenario.election.rounds)
                log["enabled"][tick, board] = rng.random() < 0.5
    motion: dict[str, Any] = {
        name: np.zeros(shape) for name in ("torques_nm", "asked_nm", "controlled_rad")
    }
    motion |= {name: np.zeros((ticks + 1, shape[1])) for name in ("angles_rad", "rates_rad_s")}
    header: dict[str, Any] = {"scenario": scenario, "events": [], "ending": "complete", "wall_s": 1}
    return Trajectory(**header, **log, **motion, urgency=urgency)


Row = tuple[int, int, int, list[bool], list[float], list[int], int, list[bool], bool]
"""The fields of one epoch, in the order of `Epochs`."""


def reference_epochs(run: Trajectory) -> list[Row]:
    """Apply the rules of `epochs` naively, one board and one tick at a time."""
    election, cadence = run.scenario.election, cadence_of(run.scenario)
    period, rounds = election.period_ticks, election.rounds
    per_round = 1 if cadence is None else cadence.ticks_per_round
    early = 0 if cadence is None else per_round // 2
    boards = range(len(run.joints))
    rows: list[Row] = []
    for number in range(run.ticks):
        first = number * period
        if first + (rounds + 1) * per_round > run.ticks:
            break
        latch = first + rounds if cadence is None else min(first + period, run.ticks) - 1 - early
        window = range(max(0, first - early), latch + 1)

        def vote(board: int, tick: int, number: int = number) -> tuple[float, int] | None:
            in_epoch = run.epoch[tick, board] == number
            return (run.urgency[tick, board], run.candidate[tick, board]) if in_epoch else None

        def begins(board: int, tick: int) -> bool:
            is_initial = cadence is None or run.candidate[tick, board] == board
            return vote(board, tick) is not None and run.round[tick, board] == 0 and is_initial

        members = [
            begins(board, first) if cadence is None else vote(board, latch) is not None
            for board in boards
        ]
        if not any(members):
            continue
        member_boards = [board for board in boards if members[board]]
        counted = [first] if cadence is None else list(window)
        maximum = max(
            candidate
            for board in member_boards
            for tick in counted
            if (candidate := vote(board, tick)) is not None
        )
        w_rad, known_after = [nan] * len(boards), [NOT_KNOWN] * len(boards)
        for board in member_boards:
            begun = [tick for tick in counted if begins(board, tick)]
            w_rad[board] = run.urgency[begun[0], board] if begun else nan
            informed_ticks = [tick for tick in window if vote(board, tick) == maximum]
            if informed_ticks:
                known_after[board] = (
                    informed_ticks[0] - first
                    if cadence is None
                    else run.round[informed_ticks[0], board]
                )
        agreed = NOT_KNOWN
        if cadence is not None and all(known_after[board] != NOT_KNOWN for board in member_boards):
            agreed = max(known_after)
        elif cadence is None:  # Lockstep allows comparing all boards in one tick.
            at_once = [
                all(vote(board, tick) == maximum for board in member_boards) for tick in window
            ]
            agreed = at_once.index(True) if True in at_once else NOT_KNOWN
        enabled = [members[board] and run.enabled[latch, board] == 1 for board in boards]
        stale = (
            election.incomplete == "keep-last"
            and agreed != NOT_KNOWN
            and sum(enabled) == 1
            and not enabled[maximum[1]]
            and any(run.round[latch, board] == rounds or not cadence for board in member_boards)
        )
        rows.append((number, first, latch, members, w_rad, known_after, agreed, enabled, stale))
    return rows


@pytest.mark.quick_cases(*range(0, 80, 3))
@pytest.mark.parametrize("seed", range(20))
@pytest.mark.parametrize(
    "settings",
    [["election.period_s=0.01"], ["run.mode=realtime", "election.period_s=0.05"]],
    ids=["lockstep", "realtime"],
)
@pytest.mark.parametrize("incomplete", ["each-side", "keep-last"])
def test_epochs_with_changing_members_match_a_naive_implementation(
    settings: list[str], seed: int, incomplete: str
) -> None:
    """This includes runs that end in the middle of an epoch."""
    scenario = load("paper", [*settings, f"election.incomplete={incomplete}"])
    run = random_run(scenario, 8 * scenario.election.period_ticks + 3 * seed, seed)
    elections, expected = required_epochs(run), reference_epochs(run)
    assert not elections.crashed.any()
    names = [field.name for field in fields(Epochs) if field.name != "crashed"]
    for index, name in enumerate(names):
        column = [row[index] for row in expected]
        np.testing.assert_array_equal(getattr(elections, name), column, err_msg=name)
        assert getattr(elections, name).dtype.kind == getattr(blank_epochs(1, 3), name).dtype.kind
    assert expected


def blank_epochs(count, boards):
    shape = count, boards
    return Epochs(
        **{name: np.zeros(count, np.int64) for name in ("number", "first_tick", "latch_tick")},
        members=np.zeros(shape, np.bool_),
        w_rad=np.full(shape, np.nan),
        known_after=np.full(shape, NOT_KNOWN),
        agreed_after=np.full(count, NOT_KNOWN),
        enabled=np.zeros(shape, np.bool_),
        crashed=np.zeros(count, np.bool_),
        stale=np.zeros(count, np.bool_),
    )
