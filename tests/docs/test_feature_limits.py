"""Each row of the further limits and of the commands in `features.md` is rejected by name."""

import re
import shlex

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.scenario.load import load
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import INSPECT
from decmesh.scenario.writing import scenario_text
from protocol.robot.scenario import ScenarioError
from protocol.wire.control_requests import PaceOrder
from tests.decmesh.emulation import needs_emulator, needs_mujoco
from tests.docs.documents import ROOT
from tests.docs.test_features import TEMPLATES, read_table
from tests.plant_server.session.test_control import ask, plant

STEP = f"board.*.source={TEMPLATES}/minimal/board.c"
STEP_BUS = STEP, "bus.kind=can-fd"
LEG_STEP = [
    f"board.{joint}.source={TEMPLATES}/two_legs/board.c" for joint in ("ankle", "knee", "hip")
]
PYTHON = "controller=computed_torque:ComputedTorque"
PROGRAM, CHIP = 'board.hip.command=["true"]', "board.hip.mcu.core=cortex-m4f"
SERIAL = STEP, "board.hip.serial.port=unopened"
REALTIME, COMPACT = "run.mode=realtime", "run.link_frame=compact"
WIRELESS, KEEP_LAST = "election.medium=wireless", "election.incomplete=keep-last"
RING, OVERRUN = 'network.spare_links=["ankle-hip"]', "board.ankle.clock.overrun_at_s=[0.5]"
SOCKET = 'socket=[{name="neck", segment="trunk"}]'
UART = STEP, "bus.kind=uart"
BASELINE = "board.hip.baseline=built-in"


def event(keys):
    return f"event=[{{at_s=1.0, {keys}}}]"


LIMITS = {
    "Step boards: Sockets": [("socket.neck", "paper", STEP, SOCKET)],
    'Step boards: `bus.arbitration = "slots"`': [
        ("bus.arbitration", "paper", *STEP_BUS, "bus.arbitration=slots")
    ],
    "Step boards: `bus.every_ticks`, `bus.queue_frames`": [
        (key, "paper", *STEP_BUS, f"{key}=2") for key in ("bus.every_ticks", "bus.queue_frames")
    ],
    "Step boards: `election.incomplete`, `election.disabled_holds`": [
        ("election.incomplete", "paper", STEP, KEEP_LAST),
        ("disabled_holds: configures", "paper", STEP, "election.disabled_holds=link-orientation"),
    ],
    "Step boards: `controller`, `estimators`, `servo.derivative`, `servo.delay_line`": [
        ("controller", "paper", STEP, f"board.hip.{PYTHON}"),
        ("estimators", "paper", STEP, "board.hip.estimators={}"),
        ("derivative", "paper", STEP, "board.hip.servo.derivative=error"),
        ("delay_line", "paper", STEP, "board.hip.servo.delay_line=empty"),
    ],
    "Step boards: `clock.overrun_at_s`": [("overrun_at_s", "paper", STEP, OVERRUN)],
    "Step boards: `command`": [("command", "paper", STEP, PROGRAM)],
    "Step boards: Firmware or a controller on a roll or yaw joint": [
        ("left_hip_yaw", "biped", *LEG_STEP, f"board.left_hip_yaw.{key}")
        for key in (PYTHON, f"source={TEMPLATES}/two_legs/board.c")
    ],
    "`clock.counts_from_boot`: Any board but a step board": [
        ("counts_from_boot", "paper", "board.hip.clock.counts_from_boot=true", *board)
        for board in ([], [f"board.hip.{PYTHON}"], [PROGRAM])
    ],
    "Two legs: A tilting or moving floor": [
        ("moving support", name, "body.legs=2") for name in ("tilt", "translation")
    ],
    "Two legs: Loads, replaced segments, sockets": [
        ("a load", "backpack", "body.legs=2"),
        ("socket", "biped", SOCKET),
    ],
    "Two legs: The built-in engine": [("run.engine", "biped", "run.engine=built-in")],
    "Two legs: Other chains than ankle, knee and hip": [
        ("three boards", "two-arms", "body.legs=2")
    ],
    "One leg: A sideways push": [
        (
            "sideways",
            "paper",
            event('do="push", segment="trunk", force_n=9, direction_deg=90, duration_s=0.1'),
        )
    ],
    "`bus.broadcast`: Built-in boards": [("bus.broadcast", "can-fd", "bus.broadcast=true")],
    "`bus.broadcast`: Spare links": [
        ("bus.broadcast", "paper", *STEP_BUS, "bus.broadcast=true", RING)
    ],
    'UART: `bus.broadcast`, `bus.per = "robot"`, `bus.per = "limb"`': [
        ("uart", "paper", *UART, f"bus.{key}")
        for key in ("broadcast=true", "per=robot", "per=limb")
    ],
    "Bus: `network.ready_ms`": [
        ("network.ready_ms", "paper", "bus.kind=can-fd", "network.ready_ms=0.4")
    ],
    "Bus: Keys of another kind of bus": [
        ("extended_ids", "paper", "bus.kind=uart", "bus.extended_ids=true")
    ],
    "Spare links on a bus: A shared line": [("bus.per=cable", "can-fd", RING)],
    "Spare links on a bus: Full frames": [("compact", "ring", "bus.kind=uart")],
    "Spare links on a bus: `bus.every_ticks`": [
        ("every_ticks=1", "ring", COMPACT, "bus.kind=uart", "bus.every_ticks=2")
    ],
    "Spare links: A second cable between two boards, as in a redundant bus": [
        ("already a link", "paper", 'network.spare_links=["ankle-knee"]')
    ],
    "Spare links: An end at a socket": [
        ("ends at a socket", "paper", SOCKET, 'network.spare_links=["ankle-neck"]')
    ],
    "Spare links: An end on the other leg": [
        ("same leg", "biped", 'network.spare_links=["left_ankle-right_hip"]')
    ],
    "Emulated chip: `command`, `serial`": [
        ("command", "paper", CHIP, PROGRAM),
        ("serial", "paper", CHIP, *SERIAL),
    ],
    "Built-in firmware, emulated chip: A Python controller": [
        ("Python", "paper", CHIP, f"board.hip.{PYTHON}")
    ],
    "Baseline: Step boards, mailbox firmware, external programs": [
        ("hip.baseline", "paper", BASELINE, board) for board in (STEP, CHIP, PROGRAM)
    ],
    "Baseline: A JSON program as the baseline": [
        ("baseline: a JSON program", "paper", "board.hip.baseline=program:Program")
    ],
    'Wireless: `election.incomplete = "keep-last"`': [("keep-last", "wireless", KEEP_LAST)],
    "Wireless: Compact frames": [("compact", "wireless", COMPACT)],
    'Quorum: `election.incomplete = "keep-last"`': [
        ("keep-last", "paper", "election.protocol=quorum", "election.rounds=auto", KEEP_LAST)
    ],
    "Quorum with gossip: `clock.skew_ppm` beyond ±1000": [
        ("skew_ppm", "survivor", "election.timer=gossip", "board.hip.clock.skew_ppm=1001")
    ],
    "Compact frames: Over 255 rounds": [
        ("255", "paper", COMPACT, "election.period_s=1", "election.rounds=256")
    ],
    "Datagrams: Lockstep": [("lockstep", "paper", "rig.transport=datagram")],
    "Datagrams: An external program": [
        ("external program", "paper", REALTIME, "rig.transport=datagram", PROGRAM)
    ],
    "External program: A module on its segment": [("carry a module", "add-module", PROGRAM)],
    "Fail-operational mode: A controller and late ticks on the lowest board": [
        ("late ticks", "paper", "failsafe.mode=fail-operational", f"board.ankle.{PYTHON}", OVERRUN)
    ],
    "Realtime: `clock.jitter_ms`, `clock.overrun_at_s`": [
        ("jitter_ms", "paper", REALTIME, "board.hip.clock.jitter_ms=0.1"),
        ("overrun_at_s", "paper", REALTIME, OVERRUN),
    ],
}
"""For each row, its cases: a pattern of the error, a scenario and its settings."""
COMMAND_FEATURES = {
    "Baseline": [("cannot package a baseline", BASELINE)],
    "Own timers": [("election.timer", "election.timer=gossip")],
    "Realtime": [("realtime|lockstep", REALTIME)],
    "Realtime recording": [("is a realtime run",)],
    "`bus.per`": [("per groups the cables",)],
    "`bus.broadcast`": [("broadcasts on a bus|cross several cables",)],
    "External program": [("command", PROGRAM)],
    "Serial chip": [("serial", *SERIAL)],
    "Two legs": [("two legs", "body.legs=2")],
    "C code, emulated chips, JSON programs, external programs": [
        ("cannot package", *settings)
        for settings in (
            [STEP],
            [f"board.hip.controller={TEMPLATES}/servo/servo.c:torque_nm"],
            [CHIP],
            ["election=program:Program", "election.params.command=cat"],
            [PROGRAM],
        )
    ],
}
BROADCASTER = "measure consensus --boards 3 --protocol broadcast.toml"
ARGUMENTS = {
    "save": f"save {ROOT}/tests/compatibility/recordings/02fa7b8/realtime",
    "measure consensus": "measure consensus --bus can-fd/per=limb",
    "measure consensus --graph ring": f"{BROADCASTER} --graph ring",
    "measure consensus --bus can-fd --delay 2ms": (
        f"{BROADCASTER} --graph line --bus can-fd --delay 2ms"
    ),
    "study": "study paper --vary run.seed=1,2",
    "conform": "conform true --joint hip --scenario paper",
    "run --twin": "run paper --twin",
    "run --pace": "run paper --pace 1",
    "deploy": "deploy paper --to packed",
    "new --tests": "new --tests robot.toml",
    "paper": "paper",
    "measure te": "measure te",
    "measure posture": "measure posture",
}
"""The complete form of each command that does not just take a scenario."""
RUNNING = "Running realtime robot"
PACE_ORDERS = {
    "pause": PaceOrder(hold_after_ticks=0),
    "step": PaceOrder(hold_after_ticks=1),
    "pace": PaceOrder(pace=0.5),
}
"""The request that each command sends to a running plant."""
COMMANDS = [
    (feature, command.strip("`"))
    for feature, commands, _ in read_table("Commands")[1:]
    for command in commands.split(", ")
]
BROADCAST_ROBOT = f"""\
extends = "paper"
bus = {{ kind = "can-fd", broadcast = true }}
board.ankle.source = "{TEMPLATES}/minimal/board.c"
board.knee.source = "{TEMPLATES}/minimal/board.c"
board.hip.source = "{TEMPLATES}/minimal/board.c"
"""

pytestmark = [pytest.mark.slow, needs_emulator, needs_mujoco]


def test_each_limit_has_a_case():
    rows = [f"{feature}: {other}" for feature, other, _ in read_table("Further limits")[1:]]
    assert rows == [*LIMITS]


@pytest.mark.parametrize("row", LIMITS)
def test_a_limit_is_rejected(row):
    for pattern, scenario, *settings in LIMITS[row]:
        with pytest.raises(ScenarioError) as error:
            load(scenario, settings)
        problem = str(error.value).split(" changed: ")[-1]  # Without the list of overrides.
        assert re.search(pattern, problem), error.value


@pytest.mark.parametrize("command", [name for feature, name in COMMANDS if feature == RUNNING])
def test_a_plant_without_a_lockstep_pace_rejects_the_command(command):
    assert "a realtime run cannot" in ask(plant(), PACE_ORDERS[command])["refused"]


@pytest.mark.parametrize(("feature", "command"), [row for row in COMMANDS if row[0] != RUNNING])
def test_a_command_rejects_the_feature(feature, command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "1000")  # A line break inside the message would hide a pattern.
    (tmp_path / "broadcast.toml").write_text(BROADCAST_ROBOT, encoding="utf-8")
    for pattern, *settings in COMMAND_FEATURES[feature]:
        arguments = shlex.split(ARGUMENTS.get(command, f"{command} paper"))
        if command == "new --tests":  # It has no --set, and needs custom code.
            code = [] if STEP in settings else [PYTHON]
            base, tables, _ = prepare("paper", [*settings, *code], INSPECT).written
            (tmp_path / "robot.toml").write_text(scenario_text(tables, base, tmp_path))
        else:
            arguments += [f"--set={each}" for each in settings]
        result = CliRunner().invoke(app, arguments)
        assert result.exit_code != 0
        assert re.search(pattern, f"{result.output} {result.exception}"), result.output
