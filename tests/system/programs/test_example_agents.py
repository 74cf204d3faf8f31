"""The two example agents: the standalone hip board, and the hip's classes in Python."""

import ast
import json
import shlex
import shutil
import sys

import pytest

import decmesh as api
from decmesh import load as load_run
from decmesh.conformance.clauses import CLAUSES
from decmesh.launch.programs import board_command
from decmesh.scenario.load import load
from deploy.boards import hip_board
from module_agent.firmware.config import board_file
from protocol.process.exit_codes import ExitCode
from protocol.wire import enrolment, frames
from protocol.wire.board_file import Feature, encode_board_file
from protocol.wire.wire_features import required_features
from tests.commands import ANY_SOLE, decmesh
from tests.docs.documents import ROOT
from tests.system.external_boards import replayed, run
from tests.system.launch.test_started_by_hand import by_hand  # noqa: F401 - a fixture
from tests.system.programs.test_conform import conform, results, run_one_clause
from tests.system.rig import TIMEOUT_S, eventually, output_of, status_of, twin_digest

SOURCE = ROOT / "deploy/boards/hip_board.py"
PROGRAM = ["{python}", "-m", "deploy.boards.hip_board", "{board}"]
AGENT = ROOT / "deploy/examples/hip_agent.toml"
SHORT = {"run.duration_s": 1, "run.tick_ms": 5}
"""The long tick keeps the 20 s of a follow-up short."""


def in_processes(test):
    return pytest.mark.processes(pytest.mark.slow(test))


def test_the_program_imports_only_zenoh_and_msgpack():
    nodes = list(ast.walk(ast.parse(SOURCE.read_text(encoding="utf-8"))))
    modules = {node.module for node in nodes if isinstance(node, ast.ImportFrom)}
    modules |= {name.name for node in nodes if isinstance(node, ast.Import) for name in node.names}
    packages = {module.partition(".")[0] for module in modules}
    assert packages - sys.stdlib_module_names == {"zenoh", "msgpack"}


def test_its_fields_have_the_names_of_the_specification():
    pairs = [(kind, getattr(frames, kind.__name__)) for kind in hip_board.KINDS]
    pairs += [
        (hip_board.EnrolmentRequest, enrolment.EnrolmentRequest),
        (hip_board.EnrolmentReply, enrolment.EnrolmentReply),
        (hip_board.Neighbour, frames.Neighbour),
        (hip_board.Receipt, frames.LinkUse),
    ]
    for own, specified in pairs:
        assert own._fields == specified._fields[: len(own._fields)]


def config_of(scenario, joint, folder):
    (path := folder / "board.json").write_bytes(encode_board_file(board_file(scenario, joint)))
    return hip_board.read_config(path)


@pytest.mark.parametrize("joint", ["ankle", "knee"])
def test_it_rejects_a_lower_joint(joint, tmp_path):
    with pytest.raises(SystemExit, match=f"cannot drive {joint}; use the top one"):
        config_of(load("paper"), joint, tmp_path)


def test_each_feature_is_implemented_or_has_settings_that_turn_it_off():
    assert set(Feature) <= hip_board.FEATURES ^ hip_board.TURN_OFF.keys()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("named", "source", "joint", "settings"),
    [
        ("quorum", "survivor", "hip", []),
        ("bus, compact-frame", "can-fd", "hip", []),
        ("torque-rate-limit, uneven-clock, overruns", "hardware", "hip", []),
        ("custom-controller", "computed-torque", "hip", []),
        ("custom-rule", "hysteresis", "hip", []),
        ("custom-rule", "paper", "hip", ["election=event-triggered"]),
        ("spare-links", "ring", "hip", []),
        ("wireless", "wireless", "hip", []),
        ("two-legs", "biped", "left_hip", []),
        ("realtime", "paper", "hip", ["run.mode=realtime"]),
        ("catch-up", "paper", "hip", ["run.mode=realtime", "realtime.missed=catch-up"]),
        ("own-timer", "paper", "hip", ["election.timer=free", "board.knee.clock.offset_ms=2"]),
        ("neighbour-timeout", "paper", "hip", ["network.neighbour_timeout_ms=20"]),
        ("error-derivative", "paper", "hip", ["board.hip.servo.derivative=error"]),
        ("empty-delay-line", "paper", "hip", ["board.hip.servo.delay_line=empty"]),
        ("off-axis-mass", "paper", "hip", ["board.hip.link.com_forward_m=0.01"]),
        ("estimators", "paper", "hip", ["board.hip.estimators.gravity_gain=0.5"]),
        ("estimators", "chain", "j8", ["board.*.estimators.gravity_gain=0.5"]),
        ("torque-rate-limit", "chain", "j8", ["board.j8.actuator.torque_rate_nm_s=900"]),
    ],
)
def test_the_printed_options_turn_a_missing_feature_off(named, source, joint, settings, tmp_path):
    with pytest.raises(SystemExit, match=f"does not support .*{named}") as refusal:
        config_of(load(source, settings), joint, tmp_path)
    words = shlex.split(str(refusal.value).partition(", or add ")[2])
    assert set(words[::2]) == {"--set"}
    joint = joint.removeprefix("left_")
    program = f"board.{joint}.command={json.dumps(PROGRAM)}"
    scenario = load(source, [*settings, *words[1::2], program])
    assert config_of(scenario, joint, tmp_path).joint == joint
    assert required_features(scenario) == 0


@in_processes
@pytest.mark.parametrize(
    ("joints", "top", "settings", "tolerance_nm"),
    [
        ("ankle,knee,hip", "hip", [], 1e-9),  # Portable arithmetic.
        ("6", "j6", [], 0),
        ("6", "j6", ["election.disabled_holds=link-orientation", "link.loss=0.1"], 0),
        ("6", "j6", ["board.j6.controls=joint-angle", "board.j6.servo.kp_nm_rad=20"], 0),
    ],
)
def test_it_has_the_built_in_torques_on_a_new_robot(joints, top, settings, tolerance_nm, tmp_path):
    file, folder = str(tmp_path / "body.toml"), tmp_path / "run"
    assert decmesh("new", "--joints", joints, "--out", file).returncode == ExitCode.OK
    settings = ["run.duration_s=0.35", *settings]
    run(folder, file, {top: PROGRAM}, *settings)
    options = "--twin", "--no-follow-up", "--out", tmp_path / "twin"
    decmesh("run", file, *options, *(f"--set={s}" for s in settings))
    own, built_in = (load_run(each).ticks.torques_nm for each in (folder, tmp_path / "twin"))
    assert len(own) == 350
    assert abs(own - built_in).max() <= tolerance_nm
    assert replayed(folder)[0] == ExitCode.PARTLY_PROVED  # Last bits or a socket's receipt differ.


@in_processes
@pytest.mark.parametrize("fault", ["off", "garbage"])
def test_it_stops_driving_while_its_imu_fails(fault, tmp_path):
    keys = f'joint="hip", sensor="imu", fault="{fault}", duration_s=0.05'
    event = f'event=[{{at_s=0.02, do="sensor", {keys}}}]'
    settings = f"board.hip.command={json.dumps(PROGRAM)}", "run.duration_s=0.1", event
    options = (f"--set={setting}" for setting in settings)
    result = decmesh("run", "paper", "--out", tmp_path / "run", *ANY_SOLE, *options)
    assert result.returncode == ExitCode.OK, result.stderr
    torques_nm = load_run(tmp_path / "run").ticks.torques_nm[:, 2]
    assert torques_nm[:30].all()
    assert (torques_nm[35:70] == 0).sum() >= 20  # Garbage can be possible by chance.
    assert torques_nm[75:].all()


@in_processes
@pytest.mark.parametrize("incomplete", ["each-side", "keep-last"])
def test_a_copy_matches_the_built_in_board_under_faults(incomplete, tmp_path):
    """The motion, the votes and every frame are equal, also after its own hot-plug."""
    events = (
        '{at_s=0.12, do="unplug", joint="hip", duration_s=0.055}',
        '{at_s=0.25, do="cut", link="knee-hip", duration_s=0.06}',
        '{at_s=0.33, do="reference", joint="hip", reference_deg=30.0}',
        '{at_s=0.41, do="unplug", joint="knee", duration_s=0.02}',
        '{at_s=0.45, do="load", segment="trunk", mass_kg=5.0}',
    )
    faults = "loss=0.3, burst_start=0.05, burst_end=0.3, delay_ms=1, jitter_ms=2, duplicate=0.2"
    settings = [
        "run.duration_s=0.6",
        "unattended.how=braked",
        "board.hip.servo.torque_limit_nm=70",
        "election.period_s=0.02",
        "election.rounds=8",
        f"election.incomplete={incomplete}",
        'allow=["failed-elections"]',  # With keep-last, these links fail all of them.
        f'link=[{{link="all", {faults}, reorder=0.2}}]',
        f"event=[{', '.join(events)}]",
    ]
    folder, copy = tmp_path / "run", shutil.copy(SOURCE, tmp_path)
    run(folder, "paper", {"hip": ["{python}", "-I", copy, "{board}"]}, *settings)
    code, facts = replayed(folder)
    assert (code, facts["foreign"][0]["proved"]) == (ExitCode.OK, True), facts
    recorded = api.load(folder)
    assert recorded.summary["state_sha256"] == twin_digest(*settings)
    assert set(recorded.ticks.enabled[:, 2].tolist()) >= {0, 1}


@in_processes
def test_it_conforms_as_a_balancing_board():
    code, facts = conform(" ".join(PROGRAM), "--joint", "hip", "--role", "standing")
    assert {name for name, result in results(facts).items() if result != "passed"} == {"timing"}
    assert code == ExitCode.OK


@in_processes
def test_it_enrols_again_after_an_eviction(tmp_path):
    (clause,) = (clause for clause in CLAUSES if clause.name == "given up")
    assert run_one_clause(PROGRAM, clause, "hip", tmp_path).result == "passed"


@in_processes
def test_it_passes_the_test_of_the_papers_robot(tmp_path):
    result = api.test("paper", set={**SHORT, "board.hip.command": PROGRAM}, out=tmp_path)
    assert result.status == "pass", result.checks


@in_processes
def test_started_by_hand_it_rejoins_after_a_kill_and_exits_without_a_plant(by_hand):  # noqa: F811
    rig, port = by_hand, by_hand.scenario.rig.base_port
    scenario = load("paper", [f"rig.base_port={port}", f"board.hip.command={json.dumps(PROGRAM)}"])
    plant = rig.plant("--hold")
    for joint in ("ankle", "knee"):
        rig.board(joint)
    eventually(lambda: "waiting for" in output_of(plant))
    *_, config = board_command(scenario, "hip", file=rig.file)
    hip = rig.start("deploy.boards.hip_board", config)
    eventually(lambda: status_of(port)["held"])
    hip.kill()
    hip.wait()
    assert decmesh("step", "5").returncode == ExitCode.OK
    eventually(lambda: "hip died" in output_of(plant))
    hip = rig.start("deploy.boards.hip_board", config)
    assert decmesh("pace", "0.02").returncode == decmesh("resume").returncode == ExitCode.OK
    eventually(lambda: status_of(port)["boards"][2]["state"] == "running")
    plant.kill()
    assert hip.wait(TIMEOUT_S) == 1
    assert "the plant is gone" in output_of(hip)


@pytest.mark.slow
@pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")
def test_the_python_agent_passes_and_fails_with_a_wrong_sign(tmp_path):
    assert len(AGENT.with_suffix(".py").read_text(encoding="utf-8").splitlines()) <= 35
    for kp_nm_rad, status in ((60.0, "pass"), (-60.0, "fail")):
        settings = {**SHORT, "board.hip.params.kp_nm_rad": kp_nm_rad}
        assert api.test(AGENT, set=settings, out=tmp_path / status, workers=1).status == status


@in_processes
def test_the_python_agent_starts_as_its_own_process(by_hand, tmp_path):  # noqa: F811
    port, settings = by_hand.scenario.rig.base_port, ["run.duration_s=0.25"]
    options = [f"--set={setting}" for setting in (*settings, f"rig.base_port={port}")]
    plant = by_hand.start("decmesh", "plant", str(AGENT), "--out", str(tmp_path / "run"), *options)
    boards = [by_hand.start("decmesh", "board", joint) for joint in by_hand.scenario.joints]
    for process in (plant, *boards):
        assert process.wait(TIMEOUT_S) == ExitCode.OK, output_of(process)
    recorded = api.load(tmp_path / "run").summary["state_sha256"]
    assert recorded == twin_digest(*settings, source=str(AGENT)) != twin_digest(*settings)
