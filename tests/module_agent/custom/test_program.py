"""A JSON program gets the documented lines, and each of its failures becomes one line."""

import dataclasses
import json
import math
import re
from pathlib import Path

import msgspec
import pytest

import decmesh
from decmesh.scenario.load import load
from module_agent.custom import program, program_messages
from module_agent.custom.calls import call_counter
from module_agent.custom.sandbox import SandboxedController, SandboxedRule
from module_agent.custom.signals import new_signals
from module_agent.firmware.config import board_config
from module_agent.firmware.controller import Candidate, FaultError, Message, Round, ServoInput, Vote
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.sensing.body_view import AngleAndRate, BodySample, CarriedMass
from protocol.robot.sensors import Readings
from protocol.robot.states import State
from protocol.wire.frames import Observation
from tests.decmesh.emulation import needs_mujoco
from tests.docs.documents import CHAPTERS, text_of
from tests.module_agent.custom.programs import AS_RULE, ON_KNEE, project, running_in

SEEN = ServoInput(
    tick=7,
    enabled=True,
    reference_rad=0.1 + 0.2,
    error_rad=5e-324,
    rate_rad_s=-0.0,
    controlled=AngleAndRate(1.0, 2.0),
    body=BodySample(
        AngleAndRate(3.0, 4.0), AngleAndRate(5.0, 6.0), CarriedMass(7.0, 8.0, 9.0, 10.0, 11.0)
    ),
    state=State.HOLDING,
    observation=Observation(
        1, 1, 7, Readings(math.nan, math.inf, 12.0, 13.0, 14.0, 15.0, 16.0, 17.0, 18.0), b"", ()
    )._replace(roll=(19.0, 20.0)),
)
NOW = Round(
    tick=101,
    epoch=1,
    number=0,
    last=False,
    urgency=0.25,
    heard=[Candidate(0.5, 2)],
    complete=True,
    enabled=False,
    messages=[Message(2, Candidate(0.5, 2), (-1.5,))],
)
START = (
    '{"type":"start","role":"controller","board":1,"boards":3,"socket_count":0,"neighbours":[0,2],'
    '"seed":5,"joint":"knee","tick_s":0.001,"torque_limit_nm":90.0,"params":{"log":true,"k":[1.0]}}'
)
TICK = (
    '{"type":"tick","tick":7,"enabled":true,"state":"holding","reference_rad":0.30000000000000004,'
    '"error_rad":5e-324,"rate_rad_s":-0.0,"controlled":{"rad":1.0,"rad_s":2.0},'
    '"joint":{"rad":3.0,"rad_s":4.0},"segment":{"rad":5.0,"rad_s":6.0},'
    '"supported":{"mass_kg":7.0,"x_m":8.0,"y_m":9.0,"x_m_s":10.0,"y_m_s":11.0},'
    '"gains":{"kp_nm_rad":220.72,"kd_nm_s_rad":16.55,"ki_nm_rad_s":44.144000000000005,'
    '"gravity_nm_rad":176.57600000000002},'
    '"readings":{"joint_rad":null,"joint_rad_s":null,"joint_torque_nm":12.0,"imu_rad":13.0,'
    '"imu_rad_s":14.0,"imu_across_m_s2":17.0,"imu_along_m_s2":18.0,"imu_roll_rad":19.0,'
    '"imu_roll_rad_s":20.0,"foot_force_n":15.0,"foot_cop_m":16.0}}'
)
START_ON_GRAPH = (
    '{"type":"start","role":"election","board":1,"boards":3,"socket_count":0,"neighbours":[2],'
    '"seed":4,"joint":null,"tick_s":null,"torque_limit_nm":null,"params":{"log":true}}'
)
ROUND = (
    '{"type":"round","tick":101,"epoch":1,"round":0,"last":false,"urgency":0.25,"enabled":false,'
    '"complete":true,"votes":[{"sender":2,"best":{"urgency":0.5,"board":2},"payload":[-1.5]}]}'
)


@pytest.fixture(scope="module")
def config(tmp_path_factory):
    file = project(tmp_path_factory.mktemp("project"), ON_KNEE + AS_RULE)
    settings = ["run.seed=5", "board.knee.servo.torque_limit_nm=90"]
    return board_config(load(str(file), settings), "knee")


def servo(config, **params):
    changed = dataclasses.replace(config, controller_params=config.controller_params | params)
    return SandboxedController(config.controller, changed)


def rule(config, **params):
    return SandboxedRule(config.rule, NodeConfig(1, 3, (2,), seed=4), config.rule_params | params)


def test_the_lines_keep_their_format(config, capsys):
    """The format is public: a field may be added here, but none may change."""
    assert servo(config, log=True, k=(1.0,)).torque_nm(SEEN) == -(7.0 * 9.81 * 8.0)
    assert rule(config, log=True).vote(NOW) == Vote(Candidate(0.5, 2), enabled=False)
    assert capsys.readouterr().err.splitlines() == [START, TICK, START_ON_GRAPH, ROUND]


def test_the_reference_names_every_field():
    text = text_of(CHAPTERS / "reference/custom-code.md").partition("### Messages")[2]
    names = {*re.findall(r'"(\w+)":', START + TICK + ROUND)} - {"log", "k"}
    names |= {field.name for field in msgspec.structs.fields(program_messages.RoundReply)}
    assert {name for name in names if f"`{name}`" not in text} == set()


def test_a_vote_can_have_every_field(config):
    reply = {"best": {"urgency": 1, "board": 2.0}, "enabled": True, "silent": True}
    reply |= {"payload": [-1, 0.1], "estimate": 2, "tolerance": 0.5}
    voter = rule(config, fails_at="round", failure=f"print({json.dumps(reply)!r}, end='\\r\\n')")
    assert voter.vote(NOW) == Vote(Candidate(1.0, 2), True, False, (-1.0, 0.1), 2.0, 0.5)


def printing(text):
    return f"print({text!r})"


BEST = '{{"best": {{"urgency": {}, "board": {}}}, "enabled": {}}}'
LONG = json.dumps({"signals": dict.fromkeys("abcdefghijkl", 0.5)})[:-1] + ", "
FAILURES = [
    ("start", "sys.exit(3)", "exited with code 3"),
    ("start", printing("{ready"), "'start' with '{ready', which is not JSON"),
    ("start", "while True: print('ready')", "1,000 lines"),
    ("tick", printing(LONG + '"torque": 2}'), '"torque": 2'),
    ("tick", printing(LONG + '"torque": 2}'), "torque_nm, signals"),
    ("tick", printing(LONG + '"torque_nm": "x"}'), '"torque_nm": "x"'),
    ("tick", printing(LONG + '"torque_nm": NaN}'), '"torque_nm": NaN'),
    ("round", printing('{"best": {"id": 1}}'), "urgency, board"),
    ("tick", "sys.exit()", "exited with code 0"),
    ("tick", "import os; os.kill(os.getpid(), 9)", "SIGKILL"),
    ("tick", printing(""), "not JSON"),
    ("tick", printing('debug\n{"torque_nm": 1}'), "'debug', which is not JSON"),
    ("tick", printing('{"torque_nm": NaN}'), "not JSON"),
    ("tick", r"sys.stdout.buffer.write(b'\xff\x1b[0m\n')", "not JSON"),
    ("tick", printing("[" * 5000), "not JSON"),
    ("tick", printing("1.5"), "expected object"),
    ("tick", printing("{}"), "missing required field torque_nm"),
    ("tick", printing('{"torque_nm": null}'), "NaN"),
    ("tick", printing('{"torque_nm": 1e999}'), "1e999"),
    ("tick", printing('{"torque_nm": "1"}'), "got str in torque_nm"),
    ("tick", printing('{"torque_nm": 1, "torq\\n": 2}'), "unknown field torq"),
    ("tick", printing('{"torque_nm": 1}\n{"torque_nm": 2}'), "a further line"),
    ("tick", "while True: sys.stdout.write('x' * 999)", "without a newline"),
    ("round", printing(BEST.format(-1, 0, "true")), "best.urgency"),
    ("round", printing(BEST.format(1, 0.5, "true")), "best.board"),
    ("round", printing(BEST.format(1, 3, "true")), "board 3"),
    ("round", printing(BEST.format(1, 0, 1)), "expected bool"),
]
HANGS = [
    ("start", printing("ready"), "build it first"),
    ("start", "while True: pass", "did not reply"),
    ("tick", "pass", "flush"),
    ("tick", "sys.stdout.write('{\"torque_nm\": 1}')", "newline"),
    ("round", "while True: sys.stderr.write('.')", "did not reply"),
]


def fault_of(config, message, failure):
    params = {"fails_at": message, "failure": failure}
    is_rule = message == "round"
    method = rule(config, **params).vote if is_rule else servo(config, **params).torque_nm
    with pytest.raises(FaultError) as error:
        method(NOW if is_rule else SEEN)
    return error.value


def assert_one_line(fault, config, text):
    assert fault.trace == fault.summary
    assert fault.summary.isprintable()
    assert fault.summary.startswith("the program '{python} -IS agent.py' ")
    assert text in fault.summary
    assert running_in(config.controller.folder) == []


@pytest.mark.quick_cases(0, 4, 8, 12, 16, 20, 24)
@pytest.mark.parametrize(("message", "failure", "text"), FAILURES, ids=lambda text: text[:25])
def test_a_failure_is_one_line_and_ends_the_process(config, message, failure, text):
    assert_one_line(fault_of(config, message, failure), config, text)


@pytest.mark.slow
@pytest.mark.parametrize(("message", "failure", "text"), HANGS)
def test_a_hang_times_out(config, message, failure, text, monkeypatch):
    monkeypatch.setattr(program, "_hung", set())
    monkeypatch.setattr(program, f"{'START' if message == 'start' else 'REPLY'}_TIMEOUT_S", 0.2)
    assert_one_line(fault_of(config, message, failure), config, text)


@pytest.mark.slow
def test_only_a_search_waits_less_for_a_program_that_has_hung(config, monkeypatch):
    for name, value in (("_hung", set()), ("REPLY_TIMEOUT_S", 0.2), ("REPEAT_TIMEOUT_S", 0.1)):
        monkeypatch.setattr(program, name, value)
    for is_search, limit in ((True, "0.2 s"), (False, "0.2 s"), (True, "0.1 s")):
        monkeypatch.setattr(call_counter.published, "is_search", is_search, raising=False)
        assert limit in fault_of(config, "tick", "pass").summary


def test_a_banner_goes_to_standard_error(config, capsys):
    law = servo(config, fails_at="start", failure=printing("\n> start {x}\n\n {}"))
    assert law.torque_nm(SEEN) == -(7.0 * 9.81 * 8.0)
    assert capsys.readouterr().err == "\n> start {x}\n\n"


def with_signals(signals):
    return f"print(json.dumps(reply | {{'signals': {signals!r}}}))"


@pytest.mark.parametrize("message", ["start", "tick", "round"])
def test_any_reply_can_record_signals(config, message):
    params = {"fails_at": message, "failure": with_signals({"a": 3, "b": True, "c": None})}
    is_rule = message == "round"
    with new_signals(config, 1) as buffer:
        method = rule(config, **params).vote if is_rule else servo(config, **params).torque_nm
    method(seen := NOW if is_rule else SEEN)
    (report,) = buffer.take(seen.tick)[0].reports(1)
    assert (report.tick, report.names) == (seen.tick, ("a", "b", "c"))
    assert repr(report.values) == "(3.0, 1.0, nan)"


@pytest.mark.parametrize(
    ("signals", "text"),
    [({"a b": 1}, "'a b'"), ({"term": "3"}, "'term'"), ({f"s{i}": i for i in range(33)}, "'s32'")],
)
def test_an_invalid_signal_fails_only_where_signals_are_recorded(config, signals, text):
    with new_signals(config, 1):
        assert_one_line(fault_of(config, "round", with_signals(signals)), config, text)
    assert rule(config, fails_at="round", failure=with_signals(signals)).vote(NOW).best.board == 2


def test_a_script_without_its_interpreter_fails_the_run(tmp_path: Path):
    file = project(tmp_path)
    (tmp_path / "script").write_text("#!/no/such/interpreter\n")
    (tmp_path / "script").chmod(0o755)
    result = decmesh.run(file, set={"board.knee.params.command": "./script"})
    assert result.status == "fail"
    assert any("'./script' could not be executed" in each.message for each in result.verdicts)


SERVO = """
class Servo:
    def __init__(self, config): pass
    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 300.0 * seen.error_rad + 30.0 * seen.rate_rad_s)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("base", "joint", "sided"),
    [
        ("paper", "ankle", "ankle"),
        pytest.param("survivor", "hip", "hip", marks=needs_mujoco),
        pytest.param("biped", "knee", "left_knee", marks=needs_mujoco),
    ],
)
def test_a_program_moves_the_robot_as_a_class_does(tmp_path: Path, base, joint, sided):
    """The program's rule is max-consensus, so it also equals the built-in election."""
    faults = {
        "link.loss": 0.3,
        "event": [
            {"at_s": 0.02, "do": "unplug", "joint": sided, "duration_s": 0.02},
            {"at_s": 0.07, "do": "sensor", "joint": sided, "sensor": "encoder", "fault": "garbage"},
        ],
    }
    file = project(tmp_path, ON_KNEE.replace("knee", joint) + AS_RULE, base)
    result = decmesh.run(file, set=faults, follow_up=False)
    assert running_in(tmp_path) == []
    assert not result.summary["faults"]
    (tmp_path / "servo.py").write_text(SERVO)
    tables = f'election = "max-consensus"\nboard.{joint}.controller = "servo:Servo"'
    file = project(tmp_path, tables, base)
    assert decmesh.run(file, set=faults).ticks.state_sha256 == result.ticks.state_sha256
