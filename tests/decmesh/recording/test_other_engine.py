"""Runs that another MuJoCo recorded. Changed constants of the models stand in for that version."""

import csv
from functools import cache
from math import nextafter

import pytest

from decmesh.recording.frame_log import link_frames
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from plant_server.spool.facts import facts, installed
from protocol.process.exit_codes import ExitCode
from protocol.wire.frames import TorqueFrame, decode, encode
from tests.decmesh.cli.recordings import invoke, write_spool_file
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.recording.malformed import rewritten
from tests.decmesh.spools import run_to_spool
from tests.realtime.robot import NativeRobot
from tests.recorded import write_mcap

pytestmark = [needs_mujoco, pytest.mark.slow]

ROUNDING, OTHER_CONTACTS = 1e-12, 1e-3
FAULTS = (
    "run.duration_s=0.25",
    "unattended.how=braked",
    "link=[{link='all', loss=0.1, jitter_ms=2}]",
)
EVENTS = (
    "event=[{{at_s=0.02, do='push', segment='trunk', force_n=-200, duration_s=0.1}},"
    "{{at_s=0.05, do='unplug', joint='{}', duration_s=0.1}}]"
)
ROBOTS = {
    "ring": ("run.engine=mujoco", EVENTS.format("knee")),
    "survivor": ("event=[]",),
    "biped": (EVENTS.format("left_knee"),),
}


@cache
def exact(name, seed=1):
    return with_facts(run_to_spool(load(name, [*FAULTS, *ROBOTS[name], f"run.seed={seed}"])))


def with_facts(spool):
    return spool._replace(facts=facts("twin", spool.scenario))


@pytest.fixture
def upgraded(monkeypatch):
    """Return a function that installs another engine after a spool was recorded."""

    def upgrade(spool, change=ROUNDING):
        monkeypatch.setattr("plant_server.body.mujoco_model.FOOT_MASS_SHARE", 0.029 + change)
        monkeypatch.setattr("plant_server.body.biped_model.CONTACT_IMPEDANCE", 0.99 + change)
        monkeypatch.setattr("decmesh.recording.replay.other_engine.installed", lambda _name: "99")
        return spool

    return upgrade


def replayed(origin):
    source = RecordSource(origin)
    return verify(source, RecordedParts(source.head))


def stored(spool, folder):
    write_mcap(spool, folder / "run.mcap")
    return folder / "run.mcap"


def changed(spool, row, **fields):
    ticks = [*spool.ticks]
    ticks[row] = ticks[row]._replace(**fields)
    return spool._replace(ticks=ticks)


def with_other_torque(spool, row, change):
    first, *others = spool.ticks[row].answers
    frame = decode(TorqueFrame, first)
    other = encode(frame._replace(torque_nm=change(frame.torque_nm)))
    return changed(spool, row, answers=(other, *others))


@pytest.mark.parametrize("change", [ROUNDING, OTHER_CONTACTS])
@pytest.mark.parametrize(("name", "seed"), [("ring", 1), ("survivor", 2), ("biped", 1)])
def test_a_spool_keeps_its_sizes_votes_and_deliveries(name, seed, change, upgraded):
    expected = [*link_frames(RecordSource(exact(name, seed)))]
    assert {"delivered", "late", "lost"} <= {frame.status for frame in expected}
    frames = [*link_frames(RecordSource(upgraded(exact(name, seed), change)))]
    for frame, right in zip(frames, expected, strict=True):
        reported = right.vote and right.vote._replace(payload=())
        assert frame in {right, right._replace(size_bytes=None, vote=reported)}
    # Other contacts can change a close election, after which a board has left the recorded state.
    assert frames == expected or change == OTHER_CONTACTS


@pytest.mark.parametrize("name", ROBOTS)
def test_a_recording_verifies_the_boards_but_not_the_plant(name, upgraded, tmp_path):
    file = stored(exact(name), tmp_path)
    upgraded(exact(name), 0.0)
    assert replayed(file).exit_code == ExitCode.OK  # The version alone changes nothing.
    upgraded(exact(name), OTHER_CONTACTS)
    result = replayed(file)
    assert (result.exit_code, result.as_json()["identical"]) == (ExitCode.PARTLY_PROVED, False)
    _, plant = result.lines()
    assert plant.startswith("not verified: the plant")
    assert f"mujoco=={installed('mujoco')}" in plant


@pytest.mark.parametrize(
    ("schema", "field"),
    [
        ("decmesh.Observation", "imu_rad"),
        ("decmesh.Observation", "joint_rad"),
        ("decmesh.LinkFrame", "urgency"),
    ],
)
def test_a_changed_message_is_detected(schema, field, upgraded, tmp_path):
    def change(name, body):
        if name == schema and body["tick"] == 20 and field in body:
            body[field] += 1e-12

    rewritten(stored(exact("ring"), tmp_path), tmp_path / "changed.mcap", change)
    upgraded(exact("ring"))
    assert replayed(tmp_path / "changed.mcap").exit_code == ExitCode.FAILED


def test_the_last_bit_of_a_recorded_torque_is_verified(upgraded, tmp_path):
    file = stored(with_other_torque(exact("ring"), -1, lambda nm: nextafter(nm, 0.0)), tmp_path)
    upgraded(exact("ring"))
    assert "torque_nm" in replayed(file).difference.name


@pytest.mark.parametrize("name", ROBOTS)
def test_a_spool_is_verified_within_a_tolerance(name, upgraded):
    spool = upgraded(exact(name))
    result = replayed(spool)
    assert result.exit_code == ExitCode.PARTLY_PROVED
    assert "tolerance of 1e-06" in [*result.lines()][-1]
    assert (
        "torque_nm" in replayed(with_other_torque(spool, -9, lambda nm: nm + 0.01)).difference.name
    )
    moved_rad = tuple(angle_rad + 1e-4 for angle_rad in spool.ticks[-99].angles_rad)
    assert replayed(changed(spool, -99, angles_rad=moved_rad)).exit_code == ExitCode.FAILED


def test_recovery_stores_no_estimate_and_names_the_gaps(upgraded, tmp_path):
    expected = [*link_frames(RecordSource(exact("ring")))]
    write_spool_file(upgraded(exact("ring")), tmp_path)
    assert "cannot regenerate" in invoke("recover", tmp_path).stderr
    source = RecordSource(tmp_path / "run.mcap")
    assert [*link_frames(source)] == expected
    observed = sum(len(chunk.stored.get("/hip/observation", ())) for chunk in source.chunks())
    assert observed == 1 - source.head.ticks[0].tick  # Those before the first step are exact.
    assert replayed(tmp_path / "run.mcap").exit_code == ExitCode.PARTLY_PROVED


def test_a_size_that_cannot_be_regenerated_is_empty_and_named(upgraded, tmp_path):
    spool = upgraded(exact("ring"))
    first, *others = spool.ticks[-9].answers
    frame = decode(TorqueFrame, first)
    other = encode(frame._replace(candidate=(frame.candidate + 1) % 3))
    write_spool_file(changed(spool, -9, answers=(other, *others)), tmp_path)
    assert "/ankle/link/knee" in invoke("export", tmp_path).stderr
    with (tmp_path / "ticks.csv").open(newline="") as file:
        sizes = [row["ankle_to_knee_size_bytes"] for row in csv.DictReader(file)]
    assert [row - len(sizes) for row, size in enumerate(sizes) if not size] == [*range(-9, 0)]
    assert "0" not in sizes
    assert "cannot be regenerated" in invoke("log", tmp_path, "--frames").stderr


def test_a_realtime_run_is_partly_verified(upgraded, tmp_path):
    settings = "run.engine=mujoco", "run.mode=realtime", "run.duration_s=0.2"
    spool = with_facts(NativeRobot(load("paper", settings)).spool())
    file = stored(spool, tmp_path)
    for result in map(replayed, (upgraded(spool), file)):
        assert (result.mismatches, result.exit_code) == ([], ExitCode.PARTLY_PROVED)
        assert result.realtime.torques > 0
