"""Our board in C says in realtime what our firmware says, to the bit, at the same times."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from decmesh.conformance.script import answered
from decmesh.scenario.load import load
from module_agent.firmware.config import board_file
from module_agent.firmware.realtime.cycle import Cycle
from protocol.robot.scenario import Scenario
from protocol.wire.board_file import encode_board_file
from protocol.wire.frames import TorqueFrame, decode
from protocol.wire.trace import Mark, TickTrace
from protocol.wire.trace_differences import decode_trace
from tests.module_agent.c_board import (
    LINK,
    NOTHING,
    OBSERVATION,
    REPLY,
    TORQUE,
    TRACE,
    needs_compiler,
    record,
    told,
)
from tests.module_agent.c_features import ESTIMATORS, OFF_AXIS, SERVO_VARIANTS
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.sim.mutants.mutant import Method, around

pytestmark = [needs_compiler, pytest.mark.slow]


class OverheardRobot(RealtimeRobot):
    """A robot in realtime, and what each of its boards is given, and says."""

    def __init__(self, scenario: Scenario, host: Host) -> None:
        self.given: dict[Cycle, list[bytes]] = {}
        self.torques: dict[Cycle, list[bytes]] = {}
        self.entries: dict[Cycle, list[TickTrace]] = {}
        super().__init__(scenario, host)

    def plug(self, board: int) -> None:
        super().plug(board)
        own = self.ever[-1]
        cycle = own.cycle
        let_in = answered(self.run_id, own.incarnation).frame
        given = self.given[cycle] = [record(REPLY, own.own_ns(self.now_ns), let_in)]
        torques = self.torques[cycle] = []

        trace = self.entries[cycle] = []

        def traced(add: Method, entry: TickTrace) -> Any:
            trace.append(entry)
            return add(entry)

        def noted(write: Callable[..., bytes], method: Method, *about: Any) -> Any:
            given.append(write(*about))
            return method(*about)

        def played(play: Method, slot: int) -> Any:
            said = play(slot)
            torques.append(said.torque)
            return said

        takes: dict[str, Callable[..., bytes]] = {
            "observed": lambda payload, at_ns: record(OBSERVATION, at_ns, payload),
            "wake": lambda now_ns: record(NOTHING, now_ns),
        }
        for name, write in takes.items():
            around(cycle, name, partial(partial, noted, write))
        hears = partial(noted, lambda link, payload: record(LINK + link, 0, payload))
        around(cycle.board, "hear", partial(partial, hears))
        around(cycle.board, "play", partial(partial, played))
        around(cycle._writer, "add", partial(partial, traced))


def without_compute_time(entry: TickTrace) -> TickTrace:
    """On pipes, no time passes while the board computes."""
    return entry._replace(busy_us=0, marks=entry.marks & ~Mark.LATE)


@pytest.mark.parametrize(
    ("source", "host", "settings"),
    [
        ("paper", Host(), ["realtime.rate_hz=1000"]),
        ("lossy", Host(busy=0.05, busy_ns=12 * MS), []),
        ("bursty", Host(ppm={0: 500.0, 1: -500.0}, loss=0.02), ["board.0.rate_hz=250"]),
        ("lossy", Host(busy=0.05, busy_ns=12 * MS), [*ESTIMATORS, *SERVO_VARIANTS, OFF_AXIS]),
        ("two-arms", Host(loss=0.02), ["run.duration_s=0.3"]),
    ],
)
def test_it_equals_our_board_to_the_bit(
    source: str, host: Host, settings: list[str], sanitized: Path, tmp_path: Path
) -> None:
    """Also where hosts are busy, clocks drift, and boards have rates of their own."""
    scenario = load(source, ["run.mode=realtime", "run.duration_s=1", *settings])
    robot = OverheardRobot(scenario, host)
    robot.run()
    for own in robot.ever:
        joint = own.cycle.board.board.config.joint
        file = tmp_path / "board.json"
        file.write_bytes(encode_board_file(board_file(scenario, joint)))
        said = list(told(sanitized, file, b"".join(robot.given[own.cycle])))
        torques = [decode(TorqueFrame, one[TORQUE]) for one in said if TORQUE in one]
        assert torques == [decode(TorqueFrame, one) for one in robot.torques[own.cycle]], joint
        trace = [entry for one in said if TRACE in one for entry in decode_trace(one[TRACE]).lived]
        expected = [without_compute_time(entry) for entry in robot.entries[own.cycle]]
        assert len(expected) - 20 < len(trace), "all but the last frame's entries"
        assert trace == expected[: len(trace)], joint
