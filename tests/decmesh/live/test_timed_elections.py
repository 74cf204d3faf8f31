"""With own timers, a running robot shows the elections of its recording."""

import pickle
from random import Random

import pytest

from decmesh.live import timed_elections
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.recorded_timeline import recorded_routes
from decmesh.live.spool_tail import SpoolPart, SpoolTail
from decmesh.live.timed_elections import TimedElections
from tests.decmesh.live.test_timeline import LOSS_CAUSES, follow_growing_spool, get
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool
from tests.decmesh.timer_runs import rebooted

JOINTS = "ankle", "knee", "hip"


def random_run(seed):
    rng = Random(seed)
    settings = [
        f"run.duration_s={rng.randrange(400, 600) / 1000}",
        f"election.period_s={rng.choice([0.012, 0.03, 0.05])}",
        f"election.timer={('free', 'gossip')[seed % 2]}",
        "election.rounds=8",
        "unattended.how=braked",
        f"link.loss={rng.choice([0, 0.3])}",
    ]
    for joint in rng.sample(JOINTS, 2):
        settings.append(f"board.{joint}.clock.offset_ms={rng.choice([0, 2, rng.randrange(90)])}")
        settings.append(f"board.{joint}.clock.skew_ppm={rng.randint(-10_000, 10_000)}")
    faults = [f'do="unplug", joint="{joint}"' for joint in rng.sample(JOINTS, rng.randrange(4))]
    events = (
        f"{{at_s={rng.randrange(50, 150) / 1e3}, {fault}, duration_s={rng.randint(9, 199) / 1e3}}}"
        for fault in [*faults, 'do="cut", link="knee-hip"']
    )
    return native_spool("paper", *settings, f"event=[{', '.join(events)}]")


def playback(records):
    return recorded_routes([RecordedRun("", read_back(records))])


def check_against_recording(records, folder, monkeypatch):
    live, cells = follow_growing_spool(records, folder, monkeypatch)
    routes = playback(records)
    assert cells
    assert cells == [{**cell, "wall_latency_ms": None} for cell in get(routes, "range")["cells"]]
    totals, figures = get(live, "epochs"), get(routes, "figures")
    assert totals["consensus"] == {key: figures["consensus"][key] for key in totals["consensus"]}
    assert totals["failed"] == figures["failed"]
    for cell in cells:
        actual, expected = (get(each, "epoch", from_=cell["epoch_tick"]) for each in (live, routes))
        for message in actual["messages"] + expected["messages"]:
            if message["status"] in {*LOSS_CAUSES, "pending"}:
                message["status"] = "lost"
        assert actual == expected
        assert all(actual[key] == cell[key] for key in ("epoch", "first_tick", "end_tick"))


def test_elections_around_a_reboot_equal_those_of_the_recording(tmp_path, monkeypatch):
    check_against_recording(rebooted(), tmp_path, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_random_clocks_and_faults_give_the_recorded_elections(seed, tmp_path, monkeypatch):
    check_against_recording(random_run(seed), tmp_path, monkeypatch)


def test_a_tick_selects_an_election_whose_number_repeats():
    routes = playback(rebooted())
    cells = get(routes, "range")["cells"]
    ticks = [cell["first_tick"] for cell in cells]
    assert len({cell["epoch"] for cell in cells}) < len(cells)
    later = [get(routes, "epoch", from_=tick + 1)["first_tick"] for tick in ticks]
    earlier = [get(routes, "epoch", to=tick)["first_tick"] for tick in ticks]
    assert (later, earlier) == ([*ticks[1:], ticks[-1]], [ticks[0], *ticks[:-1]])
    assert get(routes, "range", from_=89, to=150)["cells"] == [cells[2]]
    assert get(routes, "range", from_=90, to=150)["cells"] == []


def test_the_rounds_of_a_late_board_are_drawn_in_their_ticks():
    epoch = get(playback(rebooted()), "epoch", number=1)
    lags = {(0, 0), (1, 1), (2, 2)}  # The opening takes one tick per hop.
    assert {(vote["board"], vote["column"] - vote["round"]) for vote in epoch["votes"]} == lags
    assert {(sent["sender"], sent["column"] - sent["round"]) for sent in epoch["messages"]} == lags


@pytest.mark.slow
def test_a_slow_board_keeps_its_first_round_for_the_whole_epoch():
    settings = "run.duration_s=0.3", "election.timer=free", "board.hip.clock.skew_ppm=-10000"
    run = RecordedRun("", read_back(native_spool("paper", *settings)))
    assert {run.at(tick).boards[2].rounds[0].round for tick in range(90, 300)} == {0}


@pytest.mark.slow
def test_memory_does_not_grow_with_the_run(tmp_path, monkeypatch):
    monkeypatch.setattr(timed_elections, "CELLS_KEPT", 10)
    follow_growing_spool(rebooted(), tmp_path, monkeypatch)
    with (tmp_path / "whole").open("rb") as file:
        answers = [each for part in iter(SpoolTail(file).read, None) for each in part.answers]
    elections, sizes = TimedElections(rebooted().scenario), []
    for first_tick in range(0, 40 * len(answers), len(answers)):
        elections.add(SpoolPart(first_tick, answers, [], []))
        sizes.append(len(pickle.dumps(elections)))
    assert elections.figures()["epochs"] > 200
    assert sizes[-1] <= sizes[3] + 100  # Larger numbers take more bytes.
