"""Our board in C says and does what the one in Python does, to the bit, and counts as it does."""

from itertools import product, zip_longest
from random import Random
from typing import Any

import pytest
from msgspec.structs import replace

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from module_agent.backend import BOARDS
from module_agent.firmware.board import Board
from module_agent.firmware.board_in_c import THERE, BoardInC
from module_agent.firmware.config import board_config
from module_agent.firmware.firmware import AnsweredError, Firmware, ReplacedError
from protocol.robot.hardware import ClockSpec, EstimatorSpec
from protocol.robot.scenario import BoardSettings, Scenario
from protocol.robot.states import State
from protocol.wire.frames import (
    NO_TICK,
    Observation,
    ProtocolError,
    Reason,
    decode,
    encode,
    opened,
    seal,
)
from tests.decmesh.spools import SHORT
from tests.module_agent.c_features import DURATION, FEATURES
from tests.sim.adversary import Adversary
from tests.sim.plans import Plan, plan

pytestmark = pytest.mark.skipif(not THERE, reason="there was no C compiler")

BROKEN = [f"event.{i}.at_s={0.4 + 0.6 * i:.1f}" for i in range(7)]
PLAYED = {
    "bad-sensors": [*BROKEN, "run.duration_s=4.3"],
    "computed-torque": ["run.duration_s=0.3"],
    "hotplug-limp": ["event.0.at_s=0.1", "event.1.at_s=1.5", "run.duration_s=1.6"],
    **{name: SHORT[name] for name in ("bursty", "knee-out", "storm", "two-arms")},
}
"""Scenarios whose events come early, so that little time shows all of them."""
GRANTED = 2**31, 3
"""Run and incarnation."""


def _equal_in_every_tick(scenario: Scenario) -> int:
    """Play both twins, and tell how many of the boards were in C."""
    quick = Twin(scenario, build_board)
    for expected, found in zip_longest(Twin(scenario).run(), quick.run()):
        assert found == expected
    return sum(isinstance(board, BoardInC) for board in quick.boards)


@pytest.mark.slow
@pytest.mark.parametrize("name", PLAYED)
def test_every_record_is_the_same(name: str) -> None:
    """States, torques, and all that boards said; also beside boards that only Python can be."""
    assert _equal_in_every_tick(load(name, list(PLAYED[name]))) > 0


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


def _with_features(drawn: Plan) -> Plan:
    chance, scenario = Random(drawn.seed), drawn.scenario
    boards = tuple(_featured_board(board, chance) for board in scenario.boards)
    run = replace(scenario.run, arithmetic=chance.choice(("libm", "portable")))
    return drawn._replace(scenario=replace(scenario, run=run, boards=boards))


def _featured_board(board: BoardSettings, chance: Random) -> BoardSettings:
    def maybe(most: float) -> float:
        return chance.choice((0.0, chance.uniform(0.0, most)))

    names = set(EstimatorSpec.__struct_fields__) - {"feedback_s", "further_delay_ticks"}
    values: dict[str, Any] = {name: maybe(0.05) for name in sorted(names)}
    estimators = EstimatorSpec(**values, further_delay_ticks=int(maybe(9)))
    return replace(
        board,
        estimators=chance.choice((None, estimators)),
        servo=replace(
            board.servo,
            heard=chance.choice(("nothing", "load")),
            derives_error=chance.random() < 0.3,
            starts_empty=chance.random() < 0.3,
        ),
        actuator=replace(board.actuator, torque_rate_nm_s=maybe(5000.0) or None),
        link=replace(board.link, com_forward_m=maybe(0.05)),
        clock=ClockSpec(
            skew_ppm=-maybe(1e4), overrun_ticks=tuple(sorted(chance.sample(range(60), 6)))
        ),
    )


@pytest.mark.sampling
@pytest.mark.parametrize("first", range(0, 40, 10))
def test_so_it_is_whatever_happens(first: int) -> None:
    """Any body and any sensors; links, sensors and boards fail now and then."""
    boards = [_equal_under(plan(seed)) for seed in range(first, first + 10)]
    assert sum(boards) > len(boards)


def _equal_under(drawn: Plan) -> int:
    """Play both twins for a while, with the same done to each; count boards in C."""
    twins: list[Twin[Any]] = [Twin(drawn.scenario), Twin(drawn.scenario, build_board)]
    adversaries = [Adversary(drawn) for _ in twins]
    for _ in range(drawn.faulty_ticks):
        records = []
        for twin, adversary in zip(twins, adversaries, strict=True):
            adversary.command(twin.lockstep)
            records.append(twin.tick())
        assert records[0] == records[1], drawn.seed
    return sum(isinstance(board, BoardInC) for board in twins[1].boards)


def test_a_debugger_gets_boards_in_python(monkeypatch: pytest.MonkeyPatch) -> None:
    config = board_config(load("paper"), "knee")
    assert isinstance(build_board(config, *GRANTED), BoardInC)
    monkeypatch.setenv(BOARDS, "python")
    assert isinstance(build_board(config, *GRANTED), Board)


def test_it_refuses_and_counts_as_the_other() -> None:
    """Also what its process has thrown away for it."""
    config = board_config(load("paper"), "knee")
    boards: list[Firmware] = [assemble(config, *GRANTED), BoardInC(config, *GRANTED)]
    twin = Twin(load("paper"))
    _, payload = list(twin.lockstep.open())[1]
    seen = decode(Observation, payload)._replace(run_id=GRANTED[0], incarnation=GRANTED[1])
    for board in boards:
        assert (board.state, board.next_tick) == (State.ENROLLING, None)
        with pytest.raises(ReplacedError):
            board.observe(encode(seen._replace(incarnation=4)))
        assert board.observe(encode(seen)) == seen.tick
        assert board.play().links
        with pytest.raises(AnsweredError):
            board.observe(encode(seen))
        with pytest.raises(ProtocolError):
            board.observe(encode(seen._replace(tick=seen.tick + 2)))
        assert State(board.state) is State.SYNCING
        assert board.hear(1, b"rubbish") == NO_TICK
        board.refuse(Reason.TICK)
        board.refuse(Reason.CORRUPT, link=0, frames=5)
        assert board.refusals()[Reason.TICK] == 1
        assert board.refusals(0)[Reason.CORRUPT] == 5
        assert board.refusals(1)[Reason.CORRUPT] == 1
    with pytest.raises(IndexError):
        boards[1].hear(2, b"")
    with pytest.raises(RuntimeError):
        boards[1].play()


def test_it_takes_the_observations_that_the_other_takes() -> None:
    """Each byte in turn begins a value of any kind, under a checksum that is right."""
    twins: list[Twin[Any]] = [Twin(load("paper")), Twin(load("paper"), build_board)]
    for twin in twins:
        twin.tick()
    body = opened(dict(twins[0].lockstep.open())[1])
    for at, byte in product(range(len(body)), (0, 1, 2, 0x80, 0x92, 0xA0, *range(0xC0, 0xE1))):
        payload = seal(body[:at] + bytes([byte]) + body[at + 1 :])
        in_python, in_c = (_verdict(twin.boards[1], payload) for twin in twins)
        assert in_c == in_python, payload.hex()


def _verdict(board: Firmware | None, payload: bytes) -> object:
    assert board is not None
    try:
        return board.observe(payload), board.awaited_link()
    except (ProtocolError, AnsweredError, ReplacedError) as error:
        return repr(error)
