"""The C board's output and counters are bit-identical to those of the Python board."""

from itertools import product, zip_longest
from random import Random
from typing import Any

import pytest
from msgspec.structs import replace

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from module_agent.backend import BACKEND_VARIABLE
from module_agent.firmware.board import Board
from module_agent.firmware.board_in_c import C_AVAILABLE, BoardInC
from module_agent.firmware.config import board_config
from module_agent.firmware.firmware import Firmware, RepeatedObservationError, ReplacedError
from protocol.robot.hardware import ClockSpec, EstimatorSpec
from protocol.robot.scenario import BoardSettings, Scenario
from protocol.robot.states import State
from protocol.wire.frames import (
    NO_TICK,
    Observation,
    ProtocolError,
    Reason,
    checked_body,
    decode,
    encode,
    seal,
)
from tests.decmesh.spools import SHORT
from tests.module_agent.c_features import DURATION, FEATURES
from tests.sim.adversary import Adversary
from tests.sim.plans import Plan, plan

pytestmark = pytest.mark.skipif(not C_AVAILABLE, reason="the C extension is not built")

BROKEN = [f"event.{i}.at_s={0.4 + 0.6 * i:.1f}" for i in range(7)]
SCENARIOS = {
    "bad-sensors": [*BROKEN, "run.duration_s=4.3"],
    "computed-torque": ["run.duration_s=0.3"],
    "hotplug-limp": ["event.0.at_s=0.1", "event.1.at_s=1.5", "run.duration_s=1.6"],
    **{name: SHORT[name] for name in ("bursty", "knee-out", "storm", "two-arms")},
}
"""Scenarios with their events moved forward, so that a short run covers all of them."""
IDENTITY = 2**31, 3
"""Run ID and incarnation."""


def _equal_in_every_tick(scenario: Scenario) -> int:
    """Compare runs with Python boards and with default boards. Return the number of C boards."""
    twin = Twin(scenario, build_board)
    for expected, actual in zip_longest(Twin(scenario).run(), twin.run()):
        assert actual == expected
    return sum(isinstance(board, BoardInC) for board in twin.boards)


@pytest.mark.slow
@pytest.mark.parametrize("name", SCENARIOS)
def test_every_record_is_bit_identical(name: str) -> None:
    """States, torques and all frames match, also in robots that mix C and Python boards."""
    assert _equal_in_every_tick(load(name, list(SCENARIOS[name]))) > 0


@pytest.mark.slow
@pytest.mark.parametrize("arithmetic", ["libm", "portable"])
@pytest.mark.parametrize("feature", FEATURES)
def test_each_feature_is_bit_identical(feature: str, arithmetic: str) -> None:
    source, settings = FEATURES[feature]
    scenario = load(source, [*settings, DURATION, f"run.arithmetic={arithmetic}"])
    assert _equal_in_every_tick(scenario) == len(scenario.boards)


@pytest.mark.sampling
@pytest.mark.parametrize("first", range(100, 120, 10))
def test_random_feature_combinations_are_bit_identical_under_faults(first: int) -> None:
    boards = [_equal_under(_with_features(plan(seed))) for seed in range(first, first + 10)]
    assert sum(boards) > len(boards)


def _with_features(fault_plan: Plan) -> Plan:
    rng, scenario = Random(fault_plan.seed), fault_plan.scenario
    boards = tuple(_featured_board(board, rng) for board in scenario.boards)
    run = replace(scenario.run, arithmetic=rng.choice(("libm", "portable")))
    return fault_plan._replace(scenario=replace(scenario, run=run, boards=boards))


def _featured_board(board: BoardSettings, rng: Random) -> BoardSettings:
    def maybe(maximum: float) -> float:
        return rng.choice((0.0, rng.uniform(0.0, maximum)))

    names = set(EstimatorSpec.__struct_fields__) - {"feedback_s", "further_delay_ticks"}
    values: dict[str, Any] = {name: maybe(0.05) for name in sorted(names)}
    estimators = EstimatorSpec(**values, further_delay_ticks=int(maybe(9)))
    return replace(
        board,
        estimators=rng.choice((None, estimators)),
        servo=replace(
            board.servo,
            heard=rng.choice(("nothing", "load")),
            derives_error=rng.random() < 0.3,
            starts_empty=rng.random() < 0.3,
        ),
        actuator=replace(board.actuator, torque_rate_nm_s=maybe(5000.0) or None),
        link=replace(board.link, com_forward_m=maybe(0.05)),
        clock=ClockSpec(
            skew_ppm=-maybe(1e4), overrun_ticks=tuple(sorted(rng.sample(range(60), 6)))
        ),
    )


@pytest.mark.sampling
@pytest.mark.parametrize("first", range(0, 40, 10))
def test_random_robots_are_bit_identical_under_faults(first: int) -> None:
    """Bodies and sensors are random, and links, sensors and boards fail at random."""
    boards = [_equal_under(plan(seed)) for seed in range(first, first + 10)]
    assert sum(boards) > len(boards)


def _equal_under(fault_plan: Plan) -> int:
    """Compare both backends under the same random faults. Return the number of C boards."""
    twins: list[Twin[Any]] = [Twin(fault_plan.scenario), Twin(fault_plan.scenario, build_board)]
    adversaries = [Adversary(fault_plan) for _ in twins]
    for _ in range(fault_plan.faulty_ticks):
        records = []
        for twin, adversary in zip(twins, adversaries, strict=True):
            adversary.maybe_queue_command(twin.lockstep)
            records.append(twin.tick())
        assert records[0] == records[1], fault_plan.seed
    return sum(isinstance(board, BoardInC) for board in twins[1].boards)


def test_environment_variable_selects_python_boards(monkeypatch: pytest.MonkeyPatch) -> None:
    config = board_config(load("paper"), "knee")
    assert isinstance(build_board(config, *IDENTITY), BoardInC)
    monkeypatch.setenv(BACKEND_VARIABLE, "python")
    assert isinstance(build_board(config, *IDENTITY), Board)


def test_both_backends_reject_and_count_alike() -> None:
    """This includes frames that the runtime has dropped on the board's behalf."""
    config = board_config(load("paper"), "knee")
    boards: list[Firmware] = [assemble(config, *IDENTITY), BoardInC(config, *IDENTITY)]
    twin = Twin(load("paper"))
    _, payload = list(twin.lockstep.open())[1]
    observation = decode(Observation, payload)._replace(run_id=IDENTITY[0], incarnation=IDENTITY[1])
    for board in boards:
        assert (board.state, board.next_tick) == (State.ENROLLING, None)
        with pytest.raises(ReplacedError):
            board.observe(encode(observation._replace(incarnation=4)))
        assert board.observe(encode(observation)) == observation.tick
        assert board.run_tick().links
        with pytest.raises(RepeatedObservationError):
            board.observe(encode(observation))
        with pytest.raises(ProtocolError):
            board.observe(encode(observation._replace(tick=observation.tick + 2)))
        assert State(board.state) is State.SYNCING
        assert board.receive(1, b"rubbish") == NO_TICK
        board.count_rejected(Reason.TICK)
        board.count_rejected(Reason.CORRUPT, link=0, frames=5)
        assert board.rejection_counts()[Reason.TICK] == 1
        assert board.rejection_counts(0)[Reason.CORRUPT] == 5
        assert board.rejection_counts(1)[Reason.CORRUPT] == 1
    with pytest.raises(IndexError):
        boards[1].receive(2, b"")
    with pytest.raises(RuntimeError):
        boards[1].run_tick()


def test_both_backends_accept_the_same_observations() -> None:
    """Each byte in turn is replaced by each MessagePack type marker, with a valid checksum."""
    twins: list[Twin[Any]] = [Twin(load("paper")), Twin(load("paper"), build_board)]
    for twin in twins:
        twin.tick()
    body = checked_body(dict(twins[0].lockstep.open())[1])
    for at, byte in product(range(len(body)), (0, 1, 2, 0x80, 0x92, 0xA0, *range(0xC0, 0xE1))):
        payload = seal(body[:at] + bytes([byte]) + body[at + 1 :])
        in_python, in_c = (_verdict(twin.boards[1], payload) for twin in twins)
        assert in_c == in_python, payload.hex()


def _verdict(board: Firmware | None, payload: bytes) -> object:
    assert board is not None
    try:
        return board.observe(payload), board.awaited_link()
    except (ProtocolError, RepeatedObservationError, ReplacedError) as error:
        return repr(error)
