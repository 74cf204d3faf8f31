"""The lines of a bus in export, summary and report, against loads computed from the log alone."""

import csv
import json
from collections import defaultdict
from itertools import pairwise

import can
import cantools
import numpy as np
import pytest

from decmesh.metrics.network.line_loads import line_loads
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.step.projects import needs_compiler
from tests.module_agent.step.test_network_template import CAN_RING, cli, written

pytestmark = pytest.mark.slow

DURATION_S = 0.2
COMPACT_FD = "bus.kind=can-fd", "run.link_frame=compact"
CASES = [
    pytest.param("biped", [*COMPACT_FD, "bus.per=limb", "event=[]"], 3, marks=needs_mujoco),
    ("can-fd", ["bus.per=cable", "bus.background_load=0.3", "bus.ready_ms=0.8"], 2),
    ("can-fd", ["bus.per=cable", "bus.kind=can", "bus.every_ticks=3", "election.rounds=12"], 2),
    pytest.param("template", [CAN_RING], 4, marks=[needs_compiler, needs_mujoco]),
]


def duration_us(frame):
    """The usual worst-case formulas for 11-bit identifiers, at 1 and 5 Mbit/s."""
    size = len(frame.data)
    return 32 + (33 + 5 * (size > 16) + 10 * size) / 5 if frame.is_fd else 55 + 10 * size


@pytest.mark.parametrize(("scenario", "settings", "count"), CASES)
def test_each_channel_has_the_load_of_its_line(scenario, settings, count, tmp_path):
    run, export, dbc = tmp_path / "run", tmp_path / "can", tmp_path / "can" / "bus.dbc"
    if scenario == "template":
        folder = written(tmp_path / "board", "--legs=2")
        scenario, dbc = folder / "robot.toml", folder / "board.dbc"
    options = [f"--set={setting}" for setting in (*settings, f"run.duration_s={DURATION_S}")]
    options.append("--no-follow-up")  # With its background load, a line fails later elections.
    printed = " ".join(cli("run", scenario, "--twin", *options, "--out", run).output.split())
    cli("export", run, "--to=candump", "--out", export)
    lines = json.loads((run / "summary.json").read_text())["bus"]["lines"]
    with (export / "channels.csv").open(encoding="utf-8") as file:
        names = {row["channel"]: row["line"] for row in csv.DictReader(file)}
    assert names == {f"can{index}": line["name"] for index, line in enumerate(lines)}
    assert len(lines) == count

    channels, decoded = read_channels(export / "bus.log"), export / "reassembled.log"
    decoded = read_channels(decoded) if decoded.exists() else channels
    database = cantools.database.load_file(dbc)
    for channel, line in zip(names, lines, strict=True):
        frames = channels[channel]
        for first, second in pairwise(frames):
            gap_us = 1e6 * (second.timestamp - first.timestamp)
            assert gap_us > 0.99 * duration_us(second) - 1  # Times are rounded to 1 µs.
        load_from_log = sum(map(duration_us, frames)) / 1e6 / DURATION_S
        assert load_from_log == pytest.approx(line["load"], abs=0.01)
        assert f"{line['name']} {100 * line['load']:.0f} %" in printed
        assert senders(database, decoded[channel]) == set(line["joints"])


def read_channels(log):
    with can.LogReader(log) as reader:
        frames, channels = list(reader), defaultdict(list)
    assert all(first.timestamp <= second.timestamp for first, second in pairwise(frames))
    for frame in frames:
        channels[frame.channel].append(frame)
    return channels


def senders(database, frames):
    found = set()
    for frame in frames:
        message = database.get_message_by_frame_id(frame.arbitration_id)
        message.decode(frame.data)
        found.update(message.senders)
    return found - {"Vector__XXX"}


@pytest.mark.parametrize("bus", ['{kind="uart",bit_rate=460800}', '{kind="rs485",per="cable"}'])
def test_the_loads_over_time_add_up_to_those_of_the_plant(bus):
    run = simulated(load("can-fd", [f"bus={bus}", "run.duration_s=0.1"]))
    loads = line_loads(run, slice(0, run.ticks), 1)
    assert loads.max(axis=0) == pytest.approx(run.bus.load)
    assert loads.sum(axis=1) * run.tick_s == pytest.approx(run.bus.line_busy_s)
    assert np.allclose(line_loads(run, slice(33, 40), 5)[:, 1], loads[:, 38:40].mean(axis=1))


@pytest.mark.usefixtures("_unencoded_pictures")
def test_the_report_names_each_line(tmp_path):
    cli("run", "can-fd", "--twin", "--set=bus.per=cable", "--duration=0.1", "--out", tmp_path / "a")
    cli("report", tmp_path / "a")
    (page,) = tmp_path.glob("a/**/*.html")
    text = page.read_text(encoding="utf-8")
    assert all(name in text for name in ("ankle-knee", "knee-hip", "peak load"))


def test_a_long_first_window_has_all_its_frames():
    run = simulated(load("can-fd", ["run.duration_s=12"]))
    assert line_loads(run, slice(0, run.ticks), run.ticks)[0, 0] == pytest.approx(
        run.bus.load.mean()
    )
