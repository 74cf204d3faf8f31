"""The list of a running robot has the events and the recoveries of its recording."""

import pytest

from decmesh.live import event_feed, live_recoveries
from decmesh.live.event_views import RECOVERY, LiveEvents
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.view import ELECTION, PROBLEM
from plant_server.session.plant import EVENTS_KEPT
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import LinkChange, Push
from tests.decmesh.live.spools import events_of, growing_timeline, random_faults
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool

BRAKED = "unattended.how=braked"
BURST = ", ".join(
    f'{{at_s={n / 1e3}, do="push", segment="trunk", force_n=1, duration_s=0.001}}'
    for n in range(1, 81)
)


def followed(source, folder, monkeypatch):
    """Yield the list after each write of the spool. The plant has already run all ticks."""
    events, recorded = None, events_of(source)
    for _ in growing_timeline(source, folder, monkeypatch):
        if events is None:
            events = LiveEvents(EventFormatter.from_scenario(source.scenario), folder / "run.spool")
            events.add(recorded[-EVENTS_KEPT:], len(recorded))
        events.follow_spool(source.outcome.tick)
        yield events.after(0)


def entries(views, *kinds):
    return sorted((view.tick, view.words) for view in views if view.kind in kinds)


def final_views(source):
    return RecordedRun("", read_back(source)).events()


def test_a_burst_and_the_initial_faults_are_listed_as_in_playback(tmp_path, monkeypatch):
    source = native_spool("paper", "run.duration_s=0.1", "link.loss=0.1", f"event=[{BURST}]")
    *_, last = followed(source, tmp_path, monkeypatch)
    listed = [(view.tick, view.words) for view in last["events"]]
    assert listed == [(v.tick, v.words) for v in final_views(source) if v.kind != ELECTION]
    assert listed[0] == (0, "all links, from the start: loss 10 %")
    assert len(listed) > 80


def test_events_do_not_wait_for_a_spool_that_has_stopped(tmp_path, monkeypatch):
    (spool := tmp_path / "run.spool").touch()
    events = LiveEvents(EventFormatter(["ankle"], ["shank"], 0.001), spool)
    events.add([(9, Push(0, 1.0, 1))], recorded=8)
    events.follow_spool(10)
    assert events.count == 0
    monkeypatch.setattr(event_feed, "SPOOL_TIMEOUT_S", 0.0)
    events.follow_spool(10)
    assert [view.words[:13] for view in events.after(0)["events"]] == [
        "7 more events",
        "shank: pushed",
    ]


@pytest.mark.parametrize(
    ("event", "count"), [(Push(0, 1.0, 1), 1), (LinkChange((), {"loss": 0.1}), 0)]
)
def test_a_remote_link_is_faulty_from_the_start_if_no_command_changed_it(event, count):
    scenario = native_spool("paper", "run.duration_s=0.01", "link.loss=0.1").scenario
    events = LiveEvents(EventFormatter.from_scenario(scenario), None)
    events.add([(5, event)], recorded=1)
    assert sum("from the start" in view.words for view in events.after(0)["events"]) == count


def check_recoveries(source, folder, monkeypatch):
    *earlier, last = followed(source, folder, monkeypatch)
    expected = entries(final_views(source), RECOVERY)
    assert entries(last["events"], RECOVERY) == expected != []
    assert any(update["awaited_tick"] is not None for update in earlier)
    return last


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4, 17))
def test_recoveries_equal_those_of_the_result(seed, tmp_path, monkeypatch):
    source = random_faults(seed, calm_s=0.8)
    assert check_recoveries(source, tmp_path, monkeypatch)["awaited_tick"] is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scenario", "joint", "options"),
    [
        ("paper", "hip", ["board.hip.clock.start_up_ms=450"]),
        ("paper", "hip", ["election.enabled=false"]),
        ("paper", "hip", ["board.knee.clock.skew_ppm=-5000", "link.loss=0.3"]),
        ("biped", "right_knee", []),
        ("biped", "left_hip_roll", []),
    ],
)
def test_the_return_of_a_board_equals_that_of_the_result(
    scenario, joint, options, tmp_path, monkeypatch
):
    outage = f'event=[{{at_s=0.4, do="unplug", joint="{joint}", duration_s=0.03}}]'
    source = native_spool(scenario, "run.duration_s=1.2", BRAKED, outage, *options)
    assert check_recoveries(source, tmp_path, monkeypatch)["awaited_tick"] is None


@pytest.mark.slow
@pytest.mark.parametrize("loss", [0.01, 0.3, 1])
def test_the_steps_of_a_trace_neither_change_a_recovery_nor_add_to_its_cost(
    loss, tmp_path, monkeypatch
):
    rows = [[i / 100, i % 2, 1 if i % 25 == 7 else 0.01 * (i % 3)] for i in range(300)]
    lossy = f'{{at_s=0.505, do="faults", link="knee-hip", loss={loss}, duration_s=0.1}}'
    faults = f'event=[{lossy}, {{at_s=2.305, do="cut", link="ankle-knee", duration_s=0.1}}]'
    source = native_spool("paper", "run.duration_s=3", f"link.trace={rows}", faults)
    replayed, metrics = [], live_recoveries.RunMetrics
    monkeypatch.setattr(
        live_recoveries, "RunMetrics", lambda run: replayed.append(run.events) or metrics(run)
    )
    check_recoveries(source, tmp_path, monkeypatch)
    assert len(replayed[-1]) < 50


def test_a_successor_completes_the_recovery_of_a_board_that_left(tmp_path, monkeypatch):
    outages = (
        f'{{at_s={at_s}, do="unplug", joint="hip", duration_s=0.01}}' for at_s in (0.01, 0.04)
    )
    source = native_spool("paper", "run.duration_s=0.15", BRAKED, f"event=[{', '.join(outages)}]")
    last = check_recoveries(source, tmp_path, monkeypatch)
    assert (last["awaited_tick"], len(entries(last["events"], RECOVERY))) == (None, 2)


def test_a_board_that_leaves_during_its_boot_is_no_longer_awaited(tmp_path, monkeypatch):
    first = '{at_s=0.01, do="unplug", joint="hip", duration_s=0.01}'
    outages = f'event=[{first}, {{at_s=0.04, do="unplug", joint="hip"}}]'
    boot = "board.hip.clock.start_up_ms=30"
    source = native_spool("paper", "run.duration_s=0.1", BRAKED, boot, outages)
    *_, last = followed(source, tmp_path, monkeypatch)
    assert last["awaited_tick"] is None
    assert entries(last["events"], PROBLEM) == entries(final_views(source), PROBLEM)
    assert any(tick == 20 for tick, _ in entries(last["events"], PROBLEM))


def test_a_recovery_that_never_comes_is_awaited_for_a_limited_time(tmp_path, monkeypatch):
    monkeypatch.setattr(live_recoveries, "FRAMES_KEPT", 3 * 100)
    lasting = '{at_s=0.01, do="cut", link="knee-hip"}'
    cuts = f'event=[{lasting}, {{at_s=0.02, do="cut", link="ankle-knee", duration_s=0.01}}]'
    *_, last = followed(native_spool("paper", "run.duration_s=0.2", cuts), tmp_path, monkeypatch)
    assert last["awaited_tick"] is None
    assert (30, "ankle-knee: no correct election followed within 0.1 s") in entries(
        last["events"], PROBLEM
    )


@pytest.mark.slow
def test_a_late_recovery_decodes_no_more_ticks_than_an_early_one(tmp_path, monkeypatch):
    cuts = (f'{{at_s={at_s}, do="cut", link="knee-hip", duration_s=0.1}}' for at_s in (0.5, 4.5))
    source = native_spool("paper", "run.duration_s=5", f"event=[{', '.join(cuts)}]")
    ticks, decoded = [], live_recoveries.decoded
    monkeypatch.setattr(live_recoveries, "decoded", lambda *args: ticks.append(1) or decoded(*args))
    counts = {
        len(entries(u["events"], RECOVERY)): len(ticks)
        for u in followed(source, tmp_path, monkeypatch)
    }
    assert counts[2] - counts[1] == pytest.approx(counts[1], rel=0.2)
