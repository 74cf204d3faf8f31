"""A key that a run does not use gets a note, and a key that it uses gets none."""

from pathlib import Path

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.key_completion import complete_key
from decmesh.scenario.load import load
from decmesh.scenario.messages import unused_keys
from decmesh.scenario.messages.unused_keys import IN_PROCESS, unused_key_notes, written_tables
from decmesh.scenario.reading import available

SHORT = "run.duration_s=0.25"
OFF = "election.enabled=false"
UNPLUG = 'event=[{at_s = 0.05, do = "unplug", joint = "hip"}]'
SERVO = "computed_torque:ComputedTorque"
PROGRAM = 'board.hip.command=["./hip"]'
REPOSITORY = Path(__file__).parents[4]


def notes(source, *settings, by_command=()):
    return list(unused_key_notes(written_tables(str(source), settings), by_command))


def state(*settings):
    return simulated(load("paper", [SHORT, *settings])).state_sha256


@pytest.mark.parametrize(
    ("context", "setting", "fix"),
    [
        ([OFF], "election.rule=hysteresis:Hysteresis", "election.enabled=true"),
        ([OFF], "election.protocol=quorum", "election.enabled=true"),
        ([OFF], "election.medium=wireless", "election.enabled=true"),
        ([], "election.range=2", "election.medium=wireless"),
        ([], "election.noise=0.0001", "election.medium=wireless"),
        ([], "realtime.rate_hz=100", "run.mode=realtime"),
        ([], "realtime.missed=catch-up", "run.mode=realtime"),
        ([], "board.hip.rate_hz=500", "run.mode=realtime"),
        ([], "rig.keys=keys", "rig.security=mtls"),
        ([UNPLUG], "unattended.stiffness_nm_rad=50", "unattended.how=passive"),
        ([UNPLUG], "board.hip.unattended.damping_nm_s_rad=5", "board.hip.unattended.how=passive"),
        ([], "board.hip.servo.kd_s=0.9", "board.hip.servo={kd_s = 0.9}"),
    ],
)
def test_a_key_without_effect_has_a_note_until_the_fix_is_applied(context, setting, fix):
    assert state(*context, setting) == state(*context)
    (note,) = notes("paper", *context, setting)
    assert note.startswith(f"{setting.partition('=')[0]} is not used")
    assert notes("paper", *context, setting, fix) == []


@pytest.mark.parametrize(
    "setting",
    ["run.pace=0.5", "rig.security=open", "rig.host=localhost", "board.knee.host=localhost"],
)
def test_the_network_and_the_pace_are_unused_only_in_process(setting):
    assert state(setting) == state()
    (note,) = notes("paper", setting, by_command=IN_PROCESS)
    assert setting.partition("=")[0] in note
    assert notes("paper", setting) == []


@pytest.mark.parametrize(
    ("settings", "key"),
    [
        ([PROGRAM, f"board.hip.controller={SERVO}"], "board.hip.controller"),
        ([PROGRAM, f"controller.hip={SERVO}"], "controller.hip"),
        ([f"controller.hip={SERVO}", "board.hip.controller=other:Servo"], "controller.hip"),
        ([f"controller={SERVO}", "board.*.controller=other:Servo"], "controller"),
        (["board.hip.source=board.c", "board.hip.mcu.elf=board.elf"], "board.hip.source"),
        (["board.*.source=board.c", "run.link_frame=compact"], "run.link_frame"),
        ([PROGRAM, f"controller={SERVO}"], None),
        (['board.hip.command=["decmesh", "board", "hip"]', f"controller.hip={SERVO}"], None),
        ([PROGRAM, f"controller.knee={SERVO}"], None),
        (["board.hip.source=board.c", "board.hip.mcu.core=cortex-m7"], None),
    ],
)
def test_code_that_other_code_replaces_is_named(settings, key):
    assert [note.partition(" is not")[0] for note in notes("paper", *settings)] == [key] * bool(key)


@pytest.mark.parametrize(("legs", "count"), [(1, 1), (2, 0)])
def test_the_keys_of_one_side_need_two_legs(legs, count):
    tables = {"body": {"legs": legs, "board": {"left_hip": {"controller": SERVO}}}}
    assert sum("body.board.left_hip" in note for note in unused_key_notes(tables)) == count


def test_one_side_inherits_the_gain_that_disables_its_own_key():
    (note,) = notes("paper", "body.legs=2", "board.left_hip.servo.kd_s=0.9")
    assert note.startswith("body.board.left_hip.servo.kd_s is not used")
    assert notes("biped", "board.left_hip.servo.kd_s=0.9") == []


def test_link_faults_need_a_link():
    (note,) = notes("dec-pendulum", "link=[{loss = 0.5}]")
    assert note.startswith("link is not used")


def test_a_default_that_is_spelled_out_has_no_note():
    defaults = OFF, "election.protocol=max-consensus", "realtime.rate_hz=500", "election.range=1"
    assert notes("paper", *defaults, "rig.security=secret", by_command=IN_PROCESS) == []


def test_many_keys_fit_one_line():
    tables = {"board": [{"joint": f"j{n}", "rate_hz": 100} for n in range(50)]}
    (note,) = unused_key_notes(tables)
    assert note.startswith("board.j0.rate_hz, board.j1.rate_hz, board.j2.rate_hz and 47 more keys")


def test_every_pattern_is_a_key_of_the_schema():
    """A misspelt pattern would never match."""
    groups = "BY_SCENARIO", "IN_PROCESS", "WITHOUT_REQUIREMENTS"
    patterns = [
        key for name in groups for each in getattr(unused_keys, name) for key in each.keys.split()
    ]
    patterns += [f"board.*.{key}" for each in unused_keys.BY_BOARD for key in each.keys.split()]
    patterns += unused_keys.firmware_only().keys.split()
    unknown = [key for key in patterns if not complete_key(key.removesuffix(".*"))]
    assert unknown == []


def test_no_shipped_scenario_has_a_note():
    files = [*available(emulated=True), *(REPOSITORY / "deploy" / "examples").glob("*.toml")]
    files += (REPOSITORY / "module_agent").glob("**/robot.toml")  # The firmware templates.
    assert [note for file in files for note in notes(file, by_command=IN_PROCESS)] == []
