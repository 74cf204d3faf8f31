"""Whole runs on a bus."""

import json
import random
from collections import Counter

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.metrics.measures.names import measure_names, names_needing
from decmesh.metrics.measures.record import Needs
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.trajectory import simulated
from decmesh.report.compose import compose
from decmesh.report.runs import analyse_recording
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from module_agent.assembly import build_board
from module_agent.firmware.board_in_c import C_AVAILABLE, BoardInC
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import ScenarioError
from tests import commands
from tests.decmesh.emulation import needs_emulator
from tests.decmesh.recording.test_deliveries import track_frames
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import SHORT, run_to_spool

BRIEF = "run.duration_s=0.3"
FAULTY_CAN = [*SHORT["storm"], "run.link_frame=compact", "bus.kind=can", "bus.every_ticks=2"]
MODULES = [*(f"event.{i}.at_s={0.1 * (i + 1):.1f}" for i in range(3)), "run.duration_s=0.4"]


def summary(name, *settings):
    return RunAnalysis(simulated(load(name, list(settings)))).summary


def kinds(values):
    return {verdict["kind"] for verdict in values["verdicts"]}


def motion(name, *settings):
    return simulated(load(name, list(settings))).state_sha256


@pytest.mark.slow
def test_can_fd_performs_like_the_paper():
    result, paper = summary("can-fd"), summary("paper")
    assert result["bus"]["load_peak"] < 0.7
    assert (result["bus"]["late"], result["bus"]["dropped"]) == (0, 0)
    assert result["consensus"]["enabled_1"] == result["consensus"]["epochs"] == 100
    for name, indices in paper["indices"].items():
        for key in ("overshoot_deg", "rise_s"):
            expected = indices[key] and pytest.approx(indices[key], rel=0.05)
            assert result["indices"][name][key] == expected


def test_a_bus_that_is_in_time_changes_nothing():
    assert motion("lossy", BRIEF, "bus.kind=uart") == motion("lossy", BRIEF)


def test_a_bus_that_takes_a_tick_longer_adds_one_tick_to_the_link_faults():
    faults = [BRIEF, "link.jitter_ms=2", "link.duplicate=0.2", "link.corrupt=0.1"]
    on_bus = motion("lossy", *faults, "bus.kind=uart", "bus.ready_ms=0.9")
    assert on_bus == motion("lossy", *faults, "link.delay_ms=1") != motion("lossy", *faults)


@pytest.mark.skipif(not C_AVAILABLE, reason="there was no C compiler")
@pytest.mark.parametrize("seed", range(8))
def test_c_and_python_boards_agree_on_any_bus(seed):
    rng = random.Random(seed)
    kind = ("can", "can-fd", "rs485", "uart")[seed % 4]
    bus = {
        "kind": kind,
        "bit_rate": rng.choice([125_000, 1_000_000]),
        "queue_frames": rng.randint(1, 8),
        "every_ticks": rng.randint(1, 4),
        "background_load": rng.choice([0.0, 0.3]),
    }
    name = rng.choice(["storm", "two-arms"])
    settings = [*SHORT[name], *(f"bus.{key}={value}" for key, value in bus.items())]
    settings += [f"run.link_frame={rng.choice(['full', 'compact'])}", "run.duration_s=0.4"]
    settings += ["link.delay_ms=31", "link.jitter_ms=31"] * (seed >= 6)
    scenario = load(name, settings)
    in_c = Twin(scenario, build_board)
    assert list(in_c.run()) == list(Twin(scenario).run())
    assert all(isinstance(board, BoardInC) for board in in_c.boards)


def test_each_frame_has_the_status_that_the_bus_and_the_link_faults_gave_it():
    spool = run_to_spool(load("storm", FAULTY_CAN))
    frames, recording = track_frames(spool), read_back(spool)
    assert len(frames) == 4 * len(spool.ticks)
    for link, tally in recording.trajectory.bus.tallies.items():
        deliveries = recording.links[link].delivery
        assert (deliveries == DeliveryStatus.DROPPED).sum() == tally.dropped
        assert not (deliveries[::2] == DeliveryStatus.SKIPPED).any()
        assert set(deliveries[1::2].tolist()) <= {
            DeliveryStatus.SKIPPED,
            DeliveryStatus.UNSAID,
            DeliveryStatus.NOBODY,
            DeliveryStatus.PENDING,
        }
    counts = Counter(frame.delivery for frame in frames.values())
    assert all(
        counts[delivery]
        for delivery in (DeliveryStatus.LATE, DeliveryStatus.LOST, DeliveryStatus.DROPPED)
    )


def test_an_unplugged_board_frees_the_bus_and_a_module_loads_it():
    load_of = simulated(
        load("add-module", [*MODULES, "bus.kind=can-fd", "run.link_frame=compact"])
    ).bus.load
    before, attached, after = (load_of[at : at + 40].mean() for at in (40, 140, 240))
    assert attached == pytest.approx(1.5 * before, rel=0.02)
    assert after == pytest.approx(before, rel=0.02)


def test_silence_saves_bus_time():
    always_sending = summary("can-fd", BRIEF, "election.rounds=50")
    silent = summary("can-fd", BRIEF, "election.rounds=50", "election.protocol=event-triggered")
    assert silent["bus"]["load"] < always_sending["bus"]["load"] - 0.01
    assert "failed-elections" not in kinds(silent)


def test_skipped_frames_are_not_counted_as_messages():
    result = summary("can-fd", BRIEF, "election.rounds=8", "bus.every_ticks=4")
    assert result["consensus"]["messages_per_election"]["max"] == 2 * 4


def test_full_frames_overload_can_fd_and_starve_the_lowest_priority():
    result = summary("can-fd", BRIEF, "run.link_frame=full")
    assert kinds(result) >= {"bus-overload", "starved-link"}
    assert result["bus"]["load"] > 0.99
    assert [link["starved"] for link in result["bus"]["links"]] == [False, False, False, True]


def test_studies_measure_the_bus():
    scenario = load("can-fd", [BRIEF, "bus.background_load=0.2"])
    analysis = RunAnalysis(simulated(scenario))
    assert set(names_needing(Needs.BUS)) <= set(measure_names(scenario))
    assert analysis.measure("bus_load") == pytest.approx(
        summary("can-fd", BRIEF)["bus"]["load"] + 0.2, abs=0.01
    )


@pytest.mark.parametrize(
    ("settings", "key"),
    [
        (["run.mode=realtime"], "realtime"),
        (["election.medium=wireless", "election.rounds=3", "run.link_frame=full"], "wireless"),
        (["bus.bit_rate=2000000"], "bus.bit_rate: 2000000"),
        (["bus.kind=can", "bus.data_bit_rate=5000000"], "bus.data_bit_rate"),
        (["bus.ready_ms=1"], "bus.ready_ms: 1"),
        (["bus.every_ticks=0"], "bus.every_ticks"),
        (['bus={kind="rs485",arbitration="priority"}'], "bus.arbitration"),
    ],
)
def test_invalid_combinations_are_rejected_by_name(settings, key):
    with pytest.raises(ScenarioError, match=key):
        load("can-fd", settings)


@pytest.mark.slow
def test_the_report_draws_the_load_and_an_election():
    recording = read_back(run_to_spool(load("storm", [*FAULTY_CAN, "bus.background_load=0.1"])))
    page, pictures = compose([analyse_recording(recording, "storm")])
    assert 'id="bus"' in page.html()
    makes = {
        image.name: make for image, make in zip(pictures.images, pictures.factories, strict=True)
    }
    assert makes["bus-load"]().axes[0].patches
    assert len(makes["bus-election"]().axes[0].get_yticklabels()) == 5


@needs_emulator
@pytest.mark.slow
@pytest.mark.parametrize("settings", [[], ["bus.background_load=0.4", "link.loss=0.2"]])
def test_emulated_boards_move_like_native_ones(settings):
    settings = [*settings, "run.duration_s=0.12", "run.arithmetic=portable"]
    emulated = simulated(load("can-fd", [*settings, "board.*.mcu.core=cortex-m4f"]))
    native = simulated(load("can-fd", settings))
    assert emulated.state_sha256 == native.state_sha256
    assert np.array_equal(emulated.bus.transmissions, native.bus.transmissions)


@pytest.mark.processes
def test_processes_twin_and_replay_agree(tmp_path):
    options = [part for setting in FAULTY_CAN for part in ("--set", setting)]
    for mode in ([], ["--twin"]):
        commands.decmesh("run", "storm", *options, *mode, "--out", str(tmp_path / str(len(mode))))
    separate, in_process = (json.loads((tmp_path / n / "summary.json").read_text()) for n in "01")
    for key in ("state_sha256", "logical_sha256", "bus"):
        assert separate[key] == in_process[key]
    assert (
        commands.decmesh("replay", str(tmp_path / "0"), "--python-boards").returncode == ExitCode.OK
    )
