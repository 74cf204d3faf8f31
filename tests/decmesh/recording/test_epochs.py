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


def found(run: Trajectory) -> Epochs:
    every = epochs(run)
    assert every is not None
    return every


@pytest.fixture(scope="module")
def lossy() -> Trajectory:
    return run("lossy", "run.duration_s=3")


def test_nobody_elects_in_the_original_controller() -> None:
    assert epochs(run("paper", "election.enabled=false", "run.duration_s=0.2")) is None


def test_an_epoch_counts_when_its_last_round_was_played() -> None:
    for duration_s, expected in ((0.102, 1), (0.103, 2)):
        every = found(run("paper", f"run.duration_s={duration_s}"))
        assert every.number.tolist() == list(range(expected))
        assert every.latch_tick.tolist() == [2, 102][:expected]


@pytest.mark.slow
def test_known_after_is_what_a_walk_through_the_rounds_finds(lossy: Trajectory) -> None:
    """The same law said again, one board, one round at a time."""
    every, rounds = found(lossy), lossy.scenario.election.rounds
    for row, first in enumerate(every.first_tick):
        began = list(zip(lossy.urgency[first], lossy.candidate[first], strict=True))
        most = max(began)
        for board in range(3):
            knows = [
                (lossy.urgency[first + r, board], lossy.candidate[first + r, board]) == most
                for r in range(rounds + 1)
            ]
            expected = knows.index(True) if True in knows else NOT_KNOWN
            assert every.known_after[row, board] == expected
    assert NOT_KNOWN in every.known_after


@pytest.mark.slow
def test_all_agree_when_the_last_member_knows(lossy: Trajectory) -> None:
    every = found(lossy)
    last = every.known_after.max(axis=1)
    never = (every.known_after == NOT_KNOWN).any(axis=1)
    assert np.array_equal(every.agreed_after, np.where(never, NOT_KNOWN, last))


@pytest.mark.slow
def test_a_pulled_board_is_no_member_and_has_no_say() -> None:
    every = found(run("hotplug", "run.duration_s=6"))
    away = (every.first_tick >= 3000) & (every.first_tick < 5000)
    assert not every.members[away, 2].any()
    assert every.members[~away & (every.first_tick < 3000)].all()
    assert np.isnan(every.w_rad[away, 2]).all()
    assert (every.known_after[away, 2] == NOT_KNOWN).all()
    assert (every.agreed_after[away] != NOT_KNOWN).all()
    assert (every.enabled_boards == 1).all()


def test_of_equal_urgencies_the_higher_board_is_the_maximum(lossy: Trajectory) -> None:
    tied = replace(lossy, urgency=np.ones_like(lossy.urgency))
    boards = np.broadcast_to(np.arange(3), lossy.candidate.shape)
    every = found(replace(tied, candidate=boards))
    assert (every.known_after[:, 2] == 0).all()
    assert (every.known_after[:, :2] == NOT_KNOWN).all()


@pytest.mark.slow
@pytest.mark.parametrize("ticks", [0, 1, 2])
def test_in_realtime_a_board_may_be_some_ticks_ahead(ticks: int) -> None:
    """It begins an epoch, and leaves the one before, when it reckons that the time has come."""
    scenario = load("paper", ["run.mode=realtime", "run.duration_s=0.5"])
    told = recorded_trajectory(RealtimeRobot(scenario, Host()).spool())
    names = ("state", "enabled", "epoch", "round", "urgency", "candidate")
    ahead = {name: getattr(told, name).copy() for name in names}
    for column in ahead.values():
        column[: len(column) - ticks, 1] = column[ticks:, 1]
    found, exact = epochs(replace(told, **ahead)), epochs(told)
    assert found is not None
    assert exact is not None
    assert found.members.all()
    assert np.isfinite(found.w_rad).all()
    np.testing.assert_array_equal(found.enabled, exact.enabled)
    np.testing.assert_array_equal(found.w_rad, exact.w_rad)


def told(scenario: Scenario, ticks: int, seed: int) -> Trajectory:
    """A made-up run: boards come and go at any moment, begin epochs some ticks early or late, say
    urgencies of which many are equal, and whose they say they are need not make sense."""
    chance, period = Random(seed), scenario.election.period_ticks
    cadence = cadence_of(scenario)
    per_round = 1 if cadence is None else cadence.ticks_per_round
    shape = ticks, len(scenario.joints)
    log: dict[str, Any] = {
        name: np.zeros(shape, np.int64) for name in ("enabled", "round", "candidate", "state")
    }
    log["epoch"] = np.full(shape, -1)
    urgency = np.zeros(shape)
    for board in range(shape[1]):
        here, best = True, (0.0, board)
        for tick in range(ticks):
            ahead = 0 if cadence is None else (board - 1) * per_round // 2
            epoch, since = divmod(tick + ahead, period)
            here ^= chance.random() < 0.03 / per_round
            if since == 0 or tick == 0:
                best = chance.choice((0.25, 0.5, 0.5)), board
            elif since % per_round == 0 and chance.random() < 0.6:
                best = max(best, (chance.choice((0.25, 0.5)), chance.randrange(shape[1])))
            if here:
                urgency[tick, board], log["candidate"][tick, board] = best
                log["epoch"][tick, board] = epoch
                log["round"][tick, board] = min(since // per_round, scenario.election.rounds)
                log["enabled"][tick, board] = chance.random() < 0.5
    still: dict[str, Any] = {
        name: np.zeros(shape) for name in ("torques_nm", "asked_nm", "controlled_rad")
    }
    still |= {name: np.zeros((ticks + 1, shape[1])) for name in ("angles_rad", "rates_rad_s")}
    about: dict[str, Any] = {"scenario": scenario, "events": [], "ending": "complete", "wall_s": 1}
    return Trajectory(**about, **log, **still, urgency=urgency)


Row = tuple[int, int, int, list[bool], list[float], list[int], int, list[bool]]
"""An epoch, field by field, in the order of `Epochs`."""


def walked(run: Trajectory) -> list[Row]:
    """The rules of `epochs`, one board, one tick at a time."""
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

        def says(board: int, tick: int, number: int = number) -> tuple[float, int] | None:
            in_it = run.epoch[tick, board] == number
            return (run.urgency[tick, board], run.candidate[tick, board]) if in_it else None

        def begins(board: int, tick: int) -> bool:
            mine = cadence is None or run.candidate[tick, board] == board
            return says(board, tick) is not None and run.round[tick, board] == 0 and mine

        members = [
            begins(board, first) if cadence is None else says(board, latch) is not None
            for board in boards
        ]
        if not any(members):
            continue
        ins = [board for board in boards if members[board]]
        counted = [first] if cadence is None else list(window)
        most = max(
            said for board in ins for tick in counted if (said := says(board, tick)) is not None
        )
        w_rad, known = [nan] * len(boards), [NOT_KNOWN] * len(boards)
        for board in ins:
            begun = [tick for tick in counted if begins(board, tick)]
            w_rad[board] = run.urgency[begun[0], board] if begun else nan
            knew = [tick for tick in window if says(board, tick) == most]
            if knew:
                known[board] = knew[0] - first if cadence is None else run.round[knew[0], board]
        agreed = NOT_KNOWN
        if cadence is not None and all(known[board] != NOT_KNOWN for board in ins):
            agreed = max(known)
        elif cadence is None:  # There all of them can be asked at once.
            at_once = [all(says(board, tick) == most for board in ins) for tick in window]
            agreed = at_once.index(True) if True in at_once else NOT_KNOWN
        enabled = [members[board] and run.enabled[latch, board] == 1 for board in boards]
        rows.append((number, first, latch, members, w_rad, known, agreed, enabled))
    return rows


@pytest.mark.parametrize("seed", range(20))
@pytest.mark.parametrize(
    "settings",
    [["election.period_s=0.01"], ["run.mode=realtime", "election.period_s=0.05"]],
    ids=["lockstep", "realtime"],
)
def test_epochs_of_members_that_come_and_go_are_those_of_a_walk(
    settings: list[str], seed: int
) -> None:
    """Also where the run ends in the middle of one."""
    scenario = load("paper", settings)
    run = told(scenario, 8 * scenario.election.period_ticks + 3 * seed, seed)
    every, expected = found(run), walked(run)
    assert not every.crashed.any()
    names = [field.name for field in fields(Epochs) if field.name != "crashed"]
    for place, name in enumerate(names):
        column = [row[place] for row in expected]
        np.testing.assert_array_equal(getattr(every, name), column, err_msg=name)
        assert getattr(every, name).dtype.kind == getattr(blank_epochs(1, 3), name).dtype.kind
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
    )
