"""What a seed stands for: a body, an election, standing faults, and how often things go wrong.

Rates are drawn from few values, zero among them, so that seeds differ in kind and not in degree
only: some have nothing but deaths, some nothing but noise, some everything.
"""

from functools import cache
from math import pi
from random import Random
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.scenario.load import load
from decmesh.stability.bus import bus_forecast, without_bus
from decmesh.stability.election_network import rounds_needed
from protocol.robot.bus import bus_settings
from protocol.robot.events import DELAY_TICKS_MAX
from protocol.robot.hardware import STEADY, ClockSpec, UnattendedJoint
from protocol.robot.scenario import BoardSettings, Controls, LinkFaults, Scenario
from protocol.robot.sensors import EXACT, SensorSpec
from protocol.robot.structure import GROUND, NEIGHBOURS_MAX, Structure, in_line

RUN_TICKS = 100_000
"""The simulator ends a run, never the scenario."""
BOARD_TICKS = 180
"""How many ticks of a board are played with faults on; a body of more boards gets fewer ticks."""
LIMITS_NM = (1000.0, 1000.0, 20.0)
"""Of motors that are strong enough, and of one that is at its limit for most of the time."""
SLOW_TO_START = ClockSpec(start_up_ticks=7, start_up_jitter_ticks=9)
"""Of a board that is plugged in, and is there a while later."""
PROBABILITIES = (
    "loss",
    "burst_start",
    "burst_end",
    "burst_loss",
    "duplicate",
    "reorder",
    "corrupt",
)


class Rates(NamedTuple):
    """Probabilities per tick; those of boards are per board and tick."""

    command: float
    death: float
    silence: float
    """A board freezes, and the plant loses patience with it."""
    wake: float
    enrol: float
    """A new board comes for a joint that has none."""
    blindness: float
    """Sensors of a board say nothing plausible for a while."""
    garbage: float
    """Per board: bytes from nobody arrive."""


class Plan(NamedTuple):
    """Everything that is drawn before the first tick."""

    seed: int
    scenario: Scenario
    rates: Rates
    faulty_ticks: int


@cache
def _paper() -> Scenario:
    return load("paper")


def link_changes(chance: Random) -> dict[str, float]:
    """Some parameters of a link, of all kinds."""
    found: dict[str, float] = {}
    for name in PROBABILITIES:
        if chance.random() < 0.25:
            found[name] = chance.choice((0.0, 0.05, 0.3, 1.0))
    if chance.random() < 0.3:
        found["delay_ticks"] = float(chance.choice((0, 1, 2, 5, DELAY_TICKS_MAX)))
    if chance.random() < 0.3:
        found["jitter_ticks"] = float(chance.choice((0, 1, 3, DELAY_TICKS_MAX)))
    if chance.random() < 0.2:
        found["cut"] = 1.0
    return found


def has_quorum(seed: int) -> bool:
    """Whether the boards of a seed hold quorum elections; every fifth seed does."""
    return seed % 5 == 2


def has_bus(seed: int) -> bool:
    """Whether the link frames of a seed travel on a bus; those of every seventh seed do."""
    return seed % 7 == 6


def plan(seed: int) -> Plan:
    """Draw the plan of a seed."""
    chance = Random(f"plan {seed}")
    size = chance.choice((1, 2, 2, 3, 3, 3, 4, 4, 5, 6))
    paper = _paper()
    rounds = max(1, size - 1) + chance.choice((0, 0, 1, 3))
    if has_quorum(seed):
        rounds += max(1, size - 1)
    run = replace(
        paper.run,
        seed=chance.randrange(2**63),
        ticks=RUN_TICKS,
        tick_s=chance.choice((0.001, 0.001, 0.002, 0.004)),
    )
    election = replace(
        paper.election,
        period_ticks=rounds + chance.randint(1, 8),
        rounds=rounds,
        disabled_holds=chance.choice(("controlled-variable", "link-orientation")),
        incomplete=chance.choice(("each-side", "keep-last")),
    )
    if has_quorum(seed):
        election = replace(election, protocol="quorum", incomplete="each-side")
    posture, structure = _posture(size, chance), _structure(seed, size)
    boards = tuple(
        _board(paper, index, structure, leans=leans, chance=chance)
        for index, leans in enumerate(posture)
    )
    scenario = replace(
        paper,
        name="sim",
        run=run,
        election=election,
        boards=boards,
        link_names=tuple(f"link{index}" for index in range(size)),
        link_faults=tuple(
            LinkFaults(sender, receiver, link_changes(chance))
            for sender in range(size)
            for receiver in structure.near[sender]
            if chance.random() < 0.1
        ),
    )
    if has_bus(seed):
        scenario = _on_bus(scenario, Random(f"bus {seed}"))
    return Plan(seed, scenario, _rates(chance), BOARD_TICKS // size + 20)


def _on_bus(scenario: Scenario, draw: Random) -> Scenario:
    """Add a bus. Unless it is overloaded, use the rounds and lumped delays that `check` advises."""
    bus = bus_settings(
        draw.choice(("can", "can-fd", "can-fd", "rs485", "uart", "uart")),
        every_ticks=draw.choice((1, 1, 2, 4, 4)),
        queue_frames=draw.choice((1, 2, 8)),
        background_load=draw.choice((0.0, 0.0, 0.3)),
        ready_s=draw.choice((0.0, 0.4, 0.9)) * scenario.run.tick_s,
    )
    scenario = replace(scenario, bus=bus)
    if bus_forecast(scenario).overloaded:
        return scenario
    healed = without_bus(replace(scenario, link_faults=()))
    more = max(rounds_needed(healed, healed.standing_links) - scenario.election.rounds, 0)
    rounds, period_ticks = scenario.election.rounds + more, scenario.election.period_ticks + more
    election = replace(
        scenario.election, rounds=rounds, period_ticks=period_ticks, incomplete="each-side"
    )
    return replace(scenario, election=election, boards=healed.boards)


def _structure(seed: int, size: int) -> Structure:
    """Who stands on whom: a line, or in every third body whatever comes."""
    chance = Random(f"structure {seed}")
    if chance.random() < 2.0 / 3.0:
        return in_line(size)
    drawn = Structure((GROUND, *(chance.randrange(joint) for joint in range(1, size))))
    crowded = max(map(len, drawn.near)) > NEIGHBOURS_MAX
    return in_line(size) if crowded else drawn


class Leaning(NamedTuple):
    """How the link of a board stands at first, and where its variable is to go."""

    initial_rad: float
    reference_rad: float


def _posture(size: int, chance: Random) -> list[Leaning]:
    """Where the body begins: anywhere, or upright, where boards are in equal need (ties of w).

    Upright with all references 0 it stays so to the bit, and all needs are 0, until somebody pushes
    it. Otherwise needs are equal until the delay lines show how it has begun to move.
    """
    kind = chance.choice(("leaning", "leaning", "leaning", "upright", "equal needs"))
    if kind == "leaning":
        lean = chance.uniform
        return [Leaning(lean(-0.3, 0.3), lean(-0.1, 0.1)) for _ in range(size)]
    need_rad = 0.0 if kind == "upright" else chance.uniform(0.0, 0.1)
    return [Leaning(0.0, chance.choice((-need_rad, need_rad))) for _ in range(size)]


def _board(
    paper: Scenario, index: int, structure: Structure, *, leans: Leaning, chance: Random
) -> BoardSettings:
    size, parent = len(structure.parents), structure.parents[index]
    ends = not structure.children[index]
    template = paper.boards[2 if ends else min(index, 1)]
    return replace(
        template,
        joint=f"joint{index}",
        controls=chance.choice(tuple(Controls)),
        parent=None if parent == index - 1 else parent,
        imu=ends or chance.random() < 0.2,
        reference_rad=leans.reference_rad,
        initial_rad=leans.initial_rad,
        servo=replace(template.servo, torque_limit_nm=chance.choice(LIMITS_NM)),
        lumped_delay_ticks=size - 1 + chance.randint(0, 6),
        clock=chance.choice((STEADY, STEADY, STEADY, SLOW_TO_START)),
        sensors=_sensors(chance),
        unattended=UnattendedJoint(chance.choice(("limp", "braked", "passive")), 100.0, 5.0),
    )


def _sensors(chance: Random) -> SensorSpec:
    """Exact ones, or a good encoder with a noisy gyroscope and IMU, or a bad one of few steps.

    Angles in steps make ties of w as well.
    """
    if chance.random() < 0.8:
        return EXACT
    return SensorSpec(
        encoder_step_rad=chance.choice((0.0, 2.0 * pi / 2**14, 0.01)),
        joint_rate_noise_rad_s_per_sqrt_hz=chance.choice((0.0, 1e-4, 2e-3)),
        imu_noise_rad_per_sqrt_hz=chance.choice((0.0, 1e-5, 1e-4)),
        imu_rate_noise_rad_s_per_sqrt_hz=chance.choice((0.0, 1e-4)),
    )


def _rates(chance: Random) -> Rates:
    return Rates(
        command=chance.choice((0.0, 0.03, 0.1, 0.5)),
        death=chance.choice((0.0, 0.0, 0.003, 0.02)),
        silence=chance.choice((0.0, 0.0, 0.003, 0.02)),
        wake=chance.choice((0.05, 0.5)),
        enrol=chance.choice((0.05, 0.3, 1.0)),
        blindness=chance.choice((0.0, 0.0, 0.005)),
        garbage=chance.choice((0.0, 0.1, 0.5)),
    )
