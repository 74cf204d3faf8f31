"""A custom controller or rule drives its board, and its failures affect no other board."""

import re
from pathlib import Path

import pytest

from module_agent.assembly import assemble
from module_agent.custom import sandbox
from module_agent.custom.validation import valid_vote
from module_agent.firmware.config import Source
from module_agent.firmware.firmware import Actuation
from protocol.process.stop_signals import StoppedError
from protocol.robot.scenario import ScenarioError
from protocol.robot.sensors import Readings
from protocol.robot.states import FaultCode, State
from protocol.wire.frames import Fault, decode
from tests.module_agent.custom_parts import election, servo, source, write_source
from tests.module_agent.robot import (
    DELAY_TICKS,
    PERIOD_TICKS,
    ROUNDS,
    RUN,
    Robot,
    config,
    observation,
    still,
    torque,
)

ANKLE, KNEE, HIP = range(3)
FAULT_TICK = PERIOD_TICKS + 13
"""A tick between two elections."""
FIRMWARE_FOLDER = Path(sandbox.__file__).parents[1] / "firmware"
VALID_VOTE = "return Vote(Candidate(now.urgency, self.board), now.last)"


def robot_with_custom(
    board: int, *, controller: Source | None = None, rule: Source | None = None
) -> Robot:
    """Return a robot in a bowed posture, with a custom class on one of its three boards."""
    robot = Robot(sensors=still)
    board_config = config(board, controller=controller, rule=rule)
    robot.boards[board] = assemble(board_config, run_id=RUN, incarnation=1)
    return robot


def failing(code: str) -> str:
    """Return the body of a servo that executes `code` from the tick `FAULT_TICK` on."""
    return f"if seen.tick >= {FAULT_TICK}: {code}\n        return -100.0 * seen.error_rad"


def fault_report(acts: dict[int, list[Actuation]], board: int) -> tuple[int, FaultCode, str]:
    """Return the tick, code and text of a board's only fault report."""
    ((tick, payloads),) = [
        (tick, actuations[board].faults)
        for tick, actuations in acts.items()
        if actuations[board].faults
    ]
    parts = [decode(Fault, payload) for payload in payloads]
    assert [part.part for part in parts] == list(range(parts[0].parts))
    assert {part[:4] for part in parts} == {(RUN, 1, tick, parts[0].code)}
    return tick, FaultCode(parts[0].code), "".join(part.text for part in parts)


# --- Working controllers --------------------------------------------------------------------------


@pytest.mark.parametrize("board", [ANKLE, KNEE, HIP])
def test_built_in_classes_work_as_custom_classes(board: int) -> None:
    """Loaded as custom classes, they produce the same bytes."""
    controller = source(FIRMWARE_FOLDER / "control/servo.py", "Servo")
    rule = source(FIRMWARE_FOLDER / "election/max_consensus.py", "MaxConsensus")
    robot = robot_with_custom(board, controller=controller, rule=rule)
    assert robot.run(3 * PERIOD_TICKS) == Robot(sensors=still).run(3 * PERIOD_TICKS)


def test_controller_receives_its_boards_servo_input(tmp_path: Path) -> None:
    """The input has the control error and the body sample from one lumped delay ago."""
    body = "return seen.error_rad + 10 * seen.enabled + 100 * seen.body.joint.rad"
    robot = robot_with_custom(KNEE, controller=servo(tmp_path, body))
    acts = robot.run(PERIOD_TICKS)
    assert torque(acts[0][KNEE]).torque_nm == pytest.approx(-0.07 + 10 - 7)
    disabled = torque(acts[ROUNDS + 1][KNEE])
    assert disabled.torque_nm == pytest.approx(0.0 + 0 - 7), "it holds, so its error is 0"


def test_rule_is_called_once_per_round(tmp_path: Path) -> None:
    """A board that overstates its urgency wins, because only the sent value counts.

    The rule is called only in the rounds, and its y takes effect after the last one.
    """
    body = (
        "self.asked = [*getattr(self, 'asked', []), (now.tick, now.number, now.last)]\n"
        "        if now.number == 0: self.best = Candidate(now.urgency + 1.0, self.board)\n"
        "        self.best = max([self.best, *now.heard])\n"
        "        return Vote(self.best, self.best.board == self.board)"
    )
    robot = robot_with_custom(ANKLE, rule=election(tmp_path, body))
    acts = robot.run(2 * PERIOD_TICKS)
    y = [[torque(act).enabled for act in acts[tick]] for tick in range(2 * PERIOD_TICKS)]
    assert y[:ROUNDS] == [[1, 1, 1]] * ROUNDS
    assert y[ROUNDS:] == [[1, 0, 0]] * (2 * PERIOD_TICKS - ROUNDS)
    board_election = robot.boards[ANKLE].election
    assert board_election is not None
    assert isinstance(board_election.rule, sandbox.SandboxedRule)
    assert board_election.rule._instance.asked == [
        (epoch * PERIOD_TICKS + number, number, number == ROUNDS)
        for epoch in range(2)
        for number in range(ROUNDS + 1)
    ]


def test_torque_may_be_any_real_number_type(tmp_path: Path) -> None:
    """An int, a bool or a numpy scalar is sent as a float."""
    for answer in ("3", "True", "__import__('numpy').float32(3.0)"):
        robot = robot_with_custom(HIP, controller=servo(tmp_path, f"return {answer}"))
        assert torque(robot.run(1)[0][HIP]).torque_nm == (1.0 if answer == "True" else 3.0)


def test_boards_share_no_controller_state(tmp_path: Path) -> None:
    """Module globals are separate too, so an in-process run behaves like separate processes."""
    text = "count = 0\nclass Mine:\n    def __init__(self, config): pass\n"
    text += "    def torque_nm(self, seen):\n        global count\n        count += 1\n"
    counting = write_source(tmp_path / "my_servo.py", text + "        return count\n")
    robot = Robot(sensors=still)
    robot.boards = [
        assemble(config(i, controller=counting), run_id=RUN, incarnation=1) for i in range(3)
    ]
    acts = robot.run(5)
    assert [torque(act).torque_nm for act in acts[4]] == [5.0, 5.0, 5.0]


def test_controller_can_import_from_its_folder(tmp_path: Path) -> None:
    (tmp_path / "gains_beside_it.py").write_text("GAIN = 7.0\n")
    body = "from gains_beside_it import GAIN\n        return GAIN"
    assert (
        torque(robot_with_custom(HIP, controller=servo(tmp_path, body)).run(1)[0][HIP]).torque_nm
        == 7.0
    )


def test_a_dataclass_may_be_a_controller(tmp_path: Path) -> None:
    """A dataclass needs its module in `sys.modules` while it is defined."""
    text = "from __future__ import annotations\nfrom dataclasses import dataclass\n"
    text += "@dataclass\nclass Mine:\n    config: object\n    gain: float = 2.0\n"
    text += "    def torque_nm(self, seen): return self.gain\n"
    robot = robot_with_custom(HIP, controller=write_source(tmp_path / "my_dataclass.py", text))
    assert torque(robot.run(1)[0][HIP]).torque_nm == 2.0


# --- Failing controllers --------------------------------------------------------------------------


FAILURES = [
    ("return 1 / 0", FaultCode.CONTROLLER_RAISED, "ZeroDivisionError: division by zero"),
    ("raise SystemExit(3)", FaultCode.CONTROLLER_RAISED, "SystemExit: 3"),
    (
        "raise RuntimeError('ä\\x1b[31m')",
        FaultCode.CONTROLLER_RAISED,
        "RuntimeError: \\xe4\\x1b[31m",
    ),
    ("return self.torque_nm(seen)", FaultCode.CONTROLLER_RAISED, "RecursionError: maximum"),
    ("return float('nan')", FaultCode.CONTROLLER_NO_TORQUE, "got nan"),
    ("return float('-inf')", FaultCode.CONTROLLER_NO_TORQUE, "got -inf"),
    ("return 10 ** 400", FaultCode.CONTROLLER_NO_TORQUE, "OverflowError: int too large"),
    ("return None", FaultCode.CONTROLLER_NO_TORQUE, "got None"),
    ("return '3'", FaultCode.CONTROLLER_NO_TORQUE, "got a str"),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "fault_code", "message"), FAILURES, ids=[case[0] for case in FAILURES]
)
def test_failing_controller_faults_only_its_own_board(
    tmp_path: Path, code: str, fault_code: FaultCode, message: str
) -> None:
    """The elected hip fails. It keeps sending frames with zero torque, and the knee is elected."""
    robot = robot_with_custom(HIP, controller=servo(tmp_path, failing(code)))
    acts = robot.run(4 * PERIOD_TICKS)
    tick, reported_code, text = fault_report(acts, HIP)
    assert (tick, reported_code) == (FAULT_TICK, fault_code)
    assert message in text.splitlines()[0]
    assert str(tmp_path) not in text, "the same on every machine"
    for tick in range(4 * PERIOD_TICKS):
        frames = [torque(act) for act in acts[tick]]
        assert len(acts[tick][HIP].links) == 1, "it still sends frames"
        if tick < FAULT_TICK:
            assert frames[HIP].state == State.RUNNING
            assert frames[HIP].torque_nm != 0.0
            continue
        outputs = frames[HIP].state, frames[HIP].torque_nm, frames[HIP].enabled
        assert outputs == (State.FAULT, 0.0, 0)
        assert [frame.state for frame in frames[:HIP]] == [State.RUNNING] * 2
        if tick >= 2 * PERIOD_TICKS + ROUNDS:
            assert [frame.enabled for frame in frames] == [0, 1, 0]


def test_fault_report_names_file_and_line(tmp_path: Path) -> None:
    text = "class Mine:\n    def __init__(self, config): pass\n    def torque_nm(self, seen):\n"
    text += "        return self.deeper()\n    def deeper(self):\n        raise KeyError('gain')\n"
    robot = robot_with_custom(KNEE, controller=write_source(tmp_path / "my_servo.py", text))
    acts = robot.run(2)
    tick, code, text = fault_report(acts, KNEE)
    assert (tick, code) == (0, FaultCode.CONTROLLER_RAISED)
    assert text.splitlines() == [
        "KeyError: 'gain'",
        "my_servo.py:6 in deeper: raise KeyError('gain')",
        "my_servo.py:4 in torque_nm: return self.deeper()",
    ]
    fault = robot.boards[KNEE].fault
    assert fault is not None
    assert str(tmp_path / "my_servo.py") in fault.trace, "the traceback has the full path"
    assert "sandbox.py" not in fault.trace


def test_constructor_failure_is_reported_on_the_first_call(tmp_path: Path) -> None:
    """Until then the board syncs normally."""
    text = "class Mine:\n    def __init__(self, config): raise ValueError('no gains')\n"
    robot = robot_with_custom(KNEE, controller=write_source(tmp_path / "my_servo.py", text))
    acts = robot.run(3)
    assert torque(acts[-1][KNEE]).state == State.SYNCING
    assert fault_report(acts, KNEE)[:2] == (0, FaultCode.CONTROLLER_RAISED)


def test_long_fault_text_is_truncated(tmp_path: Path) -> None:
    robot = robot_with_custom(
        HIP, controller=servo(tmp_path, failing("raise ValueError('x' * 10**6)"))
    )
    _, _, text = fault_report(robot.run(FAULT_TICK + 1), HIP)
    assert re.fullmatch(r"ValueError: x+", text)
    assert len(text) == 1600


def test_stop_request_passes_through_the_sandbox(tmp_path: Path) -> None:
    """A stop signal can interrupt custom code that catches every `Exception`."""
    body = "from protocol.process.stop_signals import StoppedError\n"
    body += "        try: raise StoppedError\n        except Exception: return 0.0"
    hip = robot_with_custom(HIP, controller=servo(tmp_path, body)).boards[HIP]
    for tick in range(-DELAY_TICKS, 0):
        hip.tick(hip.decode_next(observation(HIP, tick, still, waits=0)))
    with pytest.raises(StoppedError):
        hip.tick(hip.decode_next(observation(HIP, 0, still, waits=0)))


def test_without_elections_a_failed_board_is_not_enabled_either(tmp_path: Path) -> None:
    hip = config(HIP, controller=servo(tmp_path, "return None"), election=None)
    robot = Robot(sensors=still, election=None)
    robot.boards[HIP] = assemble(hip, run_id=RUN, incarnation=1)
    assert [torque(act).enabled for act in robot.run(1)[0]] == [1, 1, 0]


# --- Failing election rules -----------------------------------------------------------------------


VOTES = [
    ("raise KeyError('w')", FaultCode.ELECTION_RAISED),
    ("return None", FaultCode.ELECTION_NO_VOTE),
    ("return True", FaultCode.ELECTION_NO_VOTE),
    ("return Vote(Candidate(float('nan'), self.board), True)", FaultCode.ELECTION_NO_VOTE),
    ("return Vote(Candidate(-0.1, self.board), True)", FaultCode.ELECTION_NO_VOTE),
    ("return Vote(Candidate(2e6, self.board), True)", FaultCode.ELECTION_NO_VOTE),
    ("return Vote(Candidate(0.1, 3), True)", FaultCode.ELECTION_NO_VOTE),
    ("return Vote(Candidate(0.1, 'knee'), True)", FaultCode.ELECTION_NO_VOTE),
    ("return Vote(Candidate(0.1, self.board), 1)", FaultCode.ELECTION_NO_VOTE),
]


@pytest.mark.parametrize(("code", "fault_code"), VOTES, ids=[case[0] for case in VOTES])
def test_middle_board_forwards_votes_after_its_rule_fails(
    tmp_path: Path, code: str, fault_code: FaultCode
) -> None:
    """Forwarding starts in the round of the failure, so the ends still agree on one winner."""
    fault_tick = PERIOD_TICKS + 1
    body = f"if now.tick >= {fault_tick}: {code}\n        if now.number == 0: self.best ="
    body += " Candidate(now.urgency, self.board)\n        self.best = max([self.best, *now.heard])"
    body += "\n        return Vote(self.best, self.best.board == self.board)"
    acts = robot_with_custom(KNEE, rule=election(tmp_path, body)).run(3 * PERIOD_TICKS)
    assert fault_report(acts, KNEE)[:2] == (fault_tick, fault_code)
    for tick in range(ROUNDS, 3 * PERIOD_TICKS):
        frames = [torque(act) for act in acts[tick]]
        assert [frame.enabled for frame in frames] == [0, 0, 1], tick
        assert frames[KNEE].state == (State.FAULT if tick >= fault_tick else State.RUNNING)
        if tick >= fault_tick:
            assert frames[KNEE].torque_nm == 0.0
        if tick % PERIOD_TICKS >= ROUNDS:
            assert {frame.candidate for frame in frames} == {HIP}
            assert {frame.urgency for frame in frames} == {still(HIP, 0)[3]}


def test_rule_can_fail_in_the_safe_state(tmp_path: Path) -> None:
    """The rule is still called in the safe state, and its failure leads to the fault state."""

    def blind(index: int, tick: int) -> Readings:
        sensed = still(index, tick)
        return sensed._replace(joint_rad=float("nan")) if index == HIP and tick > 5 else sensed

    rule = election(
        tmp_path, f"if now.tick >= {PERIOD_TICKS}: raise KeyError\n        {VALID_VOTE}"
    )
    robot = robot_with_custom(HIP, rule=rule)
    robot.sensors = blind
    acts = robot.run(2 * PERIOD_TICKS)
    assert torque(acts[PERIOD_TICKS - 1][HIP]).state == State.SAFE
    assert fault_report(acts, HIP)[0] == PERIOD_TICKS
    assert torque(acts[PERIOD_TICKS][HIP]).state == State.FAULT


# --- Source files ---------------------------------------------------------------------------------


def test_executed_bytes_match_the_hash(tmp_path: Path) -> None:
    custom = servo(tmp_path, "return 1.0")
    assert sandbox.read(custom).startswith(b"\nclass Mine")
    (tmp_path / "my_servo.py").write_text("raise SystemExit")
    assert sandbox.load(custom), "the content is cached"
    other = custom._replace(sha256="0" * 64)
    with pytest.raises(ScenarioError, match="has changed since the scenario was resolved"):
        sandbox.read(other)
    gone = other._replace(path=str(tmp_path / "gone.py"))
    with pytest.raises(ScenarioError, match="cannot be read: No such file"):
        sandbox.read(gone)


def test_file_may_have_the_name_of_a_library_module(tmp_path: Path) -> None:
    """A `json.py` beside a scenario is loaded, and does not replace the library module."""
    import json  # noqa: PLC0415 - the module that must not be replaced

    custom = write_source(tmp_path / "json.py", "class Mine:\n    here = True\n")
    assert sandbox.load(custom).here
    assert __import__("json") is json


@pytest.mark.parametrize(
    ("vote", "facts"),
    [
        (None, "None.*speaks=False"),
        ((0.5, True), "best.*0.5"),
        (((float("nan"), 0), True), "urgency.*finite.*nan"),
        (((-0.998, 0), True), "urgency.*>= 0.*-0.998"),
        (((2e6, 0), True), "urgency.*1000000.*2000000"),
        (((0.1, "knee"), True), "board.*integer.*str"),
        (((0.1, 3), True), "board.*0 to 2.*3"),
        (((0.1, 0), 1), "enabled.*bool.*1"),
        (((0.1, 0), True, 0), "speaks.*0"),
    ],
)
def test_an_invalid_vote_names_the_field_and_its_value(vote, facts):
    with pytest.raises(ValueError, match=facts):
        valid_vote(vote, boards=3)
