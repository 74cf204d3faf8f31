"""The standalone C board matches the Python firmware in realtime, in output and timing."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from decmesh.conformance.script import enrolment_reply
from decmesh.scenario.load import load
from module_agent.firmware.config import board_file
from module_agent.firmware.realtime.cycle import Cycle
from protocol.robot.scenario import Scenario
from protocol.wire.board_file import encode_board_file
from protocol.wire.frames import TorqueFrame, decode
from protocol.wire.trace import Mark, TickTrace
from protocol.wire.trace_differences import decode_trace
from tests import failsafe_faults
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.c_board import (
    LINK,
    NOTHING,
    OBSERVATION,
    REPLY,
    TORQUE,
    TRACE,
    needs_compiler,
    record,
    run_messages,
)
from tests.module_agent.c_features import ESTIMATORS, OFF_AXIS, RING, SERVO_VARIANTS
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.realtime.two_legs import BENT_AND_UNEQUAL
from tests.sim.mutants.mutant import Method, wrap_method

pytestmark = [needs_compiler, pytest.mark.slow]


class RecordingRobot(RealtimeRobot):
    """A realtime robot that records each board's input and output."""

    def __init__(self, scenario: Scenario, host: Host) -> None:
        self.inputs: dict[Cycle, list[bytes]] = {}
        self.torques: dict[Cycle, list[bytes]] = {}
        self.entries: dict[Cycle, list[TickTrace]] = {}
        super().__init__(scenario, host)

    def plug(self, board: int) -> None:
        super().plug(board)
        node = self.all_boards[-1]
        cycle = node.cycle
        admission = enrolment_reply(self.run_id, node.incarnation).frame
        inputs = self.inputs[cycle] = [record(REPLY, node.local_ns(self.now_ns), admission)]
        torques = self.torques[cycle] = []

        trace = self.entries[cycle] = []

        def traced(add: Method, entry: TickTrace) -> Any:
            trace.append(entry)
            return add(entry)

        def record_input(write: Callable[..., bytes], method: Method, *arguments: Any) -> Any:
            inputs.append(write(*arguments))
            return method(*arguments)

        def record_torque(step: Method, slot: int) -> Any:
            actuation = step(slot)
            torques.append(actuation.torque)
            return actuation

        encoders: dict[str, Callable[..., bytes]] = {
            "observe": lambda payload, at_ns: record(OBSERVATION, at_ns, payload),
            "wake": lambda now_ns: record(NOTHING, now_ns),
        }
        for name, write in encoders.items():
            wrap_method(cycle, name, partial(partial, record_input, write))
        record_frame = partial(record_input, lambda link, payload: record(LINK + link, 0, payload))
        wrap_method(cycle.board, "receive", partial(partial, record_frame))
        wrap_method(cycle.board, "step", partial(partial, record_torque))
        wrap_method(cycle._writer, "add", partial(partial, traced))


def without_compute_time(entry: TickTrace) -> TickTrace:
    """On pipes, no time passes while the board computes."""
    return entry._replace(busy_us=0, marks=entry.marks & ~Mark.LATE)


TIMEOUT = ["network.neighbour_timeout_ms=3", "election.incomplete=keep-last", "run.duration_s=0.5"]


@pytest.mark.parametrize(
    ("source", "host", "settings"),
    [
        ("paper", Host(), ["realtime.rate_hz=1000"]),
        ("lossy", Host(busy=0.05, busy_ns=12 * MS), []),
        ("bursty", Host(ppm={0: 500.0, 1: -500.0}, loss=0.02), ["board.0.rate_hz=250"]),
        ("lossy", Host(busy=0.05, busy_ns=12 * MS), [*ESTIMATORS, *SERVO_VARIANTS, OFF_AXIS]),
        ("lossy", Host(busy=0.05, busy_ns=15 * MS), ["realtime.missed=catch-up"]),
        ("lossy", Host(busy=0.05, busy_ns=12 * MS), [RING, "run.duration_s=0.3"]),
        ("lossy", Host(busy=0.05, busy_ns=12 * MS), TIMEOUT),
        ("two-arms", Host(loss=0.02), ["run.duration_s=0.3"]),
        ("paper", Host(busy=0.02, busy_ns=8 * MS, loss=0.02), failsafe_faults.SETTINGS),
        pytest.param("biped", Host(busy=0.05, loss=0.05), BENT_AND_UNEQUAL, marks=needs_mujoco),
    ],
)
def test_is_bit_identical_to_the_python_board(
    source: str, host: Host, settings: list[str], sanitized: Path, tmp_path: Path
) -> None:
    """This holds on busy hosts, with drifting clocks and with different board rates."""
    scenario = load(source, ["run.mode=realtime", "run.duration_s=1", *settings])
    robot = RecordingRobot(scenario, host)
    robot.run()
    for node in robot.all_boards:
        joint = node.cycle.board.board.config.joint
        file = tmp_path / "board.json"
        file.write_bytes(encode_board_file(board_file(scenario, joint)))
        outputs = run_messages(sanitized, file, b"".join(robot.inputs[node.cycle]))
        torques = [decode(TorqueFrame, payload) for kind, payload in outputs if kind == TORQUE]
        assert torques == [decode(TorqueFrame, payload) for payload in robot.torques[node.cycle]], (
            joint
        )
        trace = [
            entry
            for kind, payload in outputs
            if kind == TRACE
            for entry in decode_trace(payload).lived
        ]
        expected = [without_compute_time(entry) for entry in robot.entries[node.cycle]]
        assert len(expected) - 20 < len(trace), "all but the last frame's entries"
        assert [*map(without_compute_time, trace)] == expected[: len(trace)], joint
