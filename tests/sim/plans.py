"""The plan of a seed: a body, an election, initial link faults and fault rates.

Rates are drawn from a few values that include zero, so that seeds differ in kind and not only in
degree: some have only crashes, some only noise, and some everything.
"""

from functools import cache
from math import pi
from random import Random
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.prediction.network.bus import without_bus
from decmesh.prediction.network.election_network import rounds_needed
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.load import load
from protocol.robot.bus import bus_settings
from protocol.robot.events import DELAY_TICKS_MAX
from protocol.robot.hardware import STEADY, ClockSpec, UnattendedJoint
from protocol.robot.scenario import BoardSettings, Controls, LinkFaults, Scenario
from protocol.robot.sensors import EXACT, SensorSpec
from protocol.robot.structure import GROUND, NEIGHBOURS_MAX, Structure, in_line

RUN_TICKS = 100_000
"""Long enough that the simulator, not the scenario, ends every run."""
BOARD_TICKS = 180
"""Board ticks simulated with faults, so a body with more boards runs for fewer ticks."""
LIMITS_NM = (1000.0, 1000.0, 20.0)
"""Torque limits: sufficient ones, and one at which the motor is saturated most of the time."""
SLOW_TO_START = ClockSpec(start_up_ticks=7, start_up_jitter_ticks=9)
"""The clock of a board that needs several ticks to start after it is plugged in."""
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
    """Probabilities per tick. Those that concern a board apply to each board."""

    command: float
    death: float
    freeze: float
    """A board freezes and the plant evicts it."""
    wake: float
    enrol: float
    """A new board enrols at a joint that has none."""
    bad_readings: float
    """A board's readings become implausible for some ticks."""
    garbage: float
    """A board receives stale or invalid frames."""


class Plan(NamedTuple):
    """Everything that is drawn before the first tick."""

    seed: int
    scenario: Scenario
    rates: Rates
    faulty_ticks: int


@cache
def _paper() -> Scenario:
    return load("paper")


def link_changes(rng: Random) -> dict[str, float]:
    """Draw a random subset of link fault parameters."""
    changes: dict[str, float] = {}
    for name in PROBABILITIES:
        if rng.random() < 0.25:
            changes[name] = rng.choice((0.0, 0.05, 0.3, 1.0))
    if rng.random() < 0.3:
        changes["delay_ticks"] = float(rng.choice((0, 1, 2, 5, DELAY_TICKS_MAX)))
    if rng.random() < 0.3:
        changes["jitter_ticks"] = float(rng.choice((0, 1, 3, DELAY_TICKS_MAX)))
    if rng.random() < 0.2:
        changes["cut"] = 1.0
    return changes


def has_quorum(seed: int) -> bool:
    """Return whether a seed uses quorum elections, as every fifth seed does."""
    return seed % 5 == 2


def has_bus(seed: int) -> bool:
    """Return whether a seed's link frames travel on a bus, as in every seventh seed."""
    return seed % 7 == 6


def plan(seed: int) -> Plan:
    """Draw the plan of a seed."""
    rng = Random(f"plan {seed}")
    size = rng.choice((1, 2, 2, 3, 3, 3, 4, 4, 5, 6))
    paper = _paper()
    rounds = max(1, size - 1) + rng.choice((0, 0, 1, 3))
    if has_quorum(seed):
        rounds += max(1, size - 1)
    run = replace(
        paper.run,
        seed=rng.randrange(2**63),
        ticks=RUN_TICKS,
        tick_s=rng.choice((0.001, 0.001, 0.002, 0.004)),
    )
    election = replace(
        paper.election,
        period_ticks=rounds + rng.randint(1, 8),
        rounds=rounds,
        disabled_holds=rng.choice(("controlled-variable", "link-orientation")),
        incomplete=rng.choice(("each-side", "keep-last")),
    )
    if has_quorum(seed):
        election = replace(election, protocol="quorum", incomplete="each-side")
    posture, structure = _posture(size, rng), _structure(seed, size)
    boards = tuple(
        _board(paper, index, structure, pose=pose, rng=rng) for index, pose in enumerate(posture)
    )
    scenario = replace(
        paper,
        name="sim",
        run=run,
        election=election,
        boards=boards,
        link_names=tuple(f"link{index}" for index in range(size)),
        link_faults=tuple(
            LinkFaults(sender, receiver, link_changes(rng))
            for sender in range(size)
            for receiver in structure.adjacency[sender]
            if rng.random() < 0.1
        ),
    )
    if has_bus(seed):
        scenario = _on_bus(scenario, Random(f"bus {seed}"))
    return Plan(seed, scenario, _rates(rng), BOARD_TICKS // size + 20)


def _on_bus(scenario: Scenario, rng: Random) -> Scenario:
    """Add a bus. Unless it is overloaded, use the rounds and lumped delays that `check` advises."""
    bus = bus_settings(
        rng.choice(("can", "can-fd", "can-fd", "rs485", "uart", "uart")),
        every_ticks=rng.choice((1, 1, 2, 4, 4)),
        queue_frames=rng.choice((1, 2, 8)),
        background_load=rng.choice((0.0, 0.0, 0.3)),
        ready_s=rng.choice((0.0, 0.4, 0.9)) * scenario.run.tick_s,
    )
    scenario = replace(scenario, bus=bus)
    if bus_forecast(scenario).overloaded:
        return scenario
    healed = without_bus(replace(scenario, link_faults=()))
    extra = max(rounds_needed(healed, healed.initial_link_faults) - scenario.election.rounds, 0)
    rounds, period_ticks = scenario.election.rounds + extra, scenario.election.period_ticks + extra
    election = replace(
        scenario.election, rounds=rounds, period_ticks=period_ticks, incomplete="each-side"
    )
    return replace(scenario, election=election, boards=healed.boards)


def _structure(seed: int, size: int) -> Structure:
    """Draw the body's structure: a chain or, for a third of the seeds, a random tree."""
    rng = Random(f"structure {seed}")
    if rng.random() < 2.0 / 3.0:
        return in_line(size)
    drawn = Structure((GROUND, *(rng.randrange(joint) for joint in range(1, size))))
    crowded = max(map(len, drawn.adjacency)) > NEIGHBOURS_MAX
    return in_line(size) if crowded else drawn


class InitialPose(NamedTuple):
    """The initial angle of a board's segment, and the reference of its controlled variable."""

    initial_rad: float
    reference_rad: float


def _posture(size: int, rng: Random) -> list[InitialPose]:
    """Draw the initial posture: random, or upright with equal urgencies, which causes ties.

    An upright body with all references 0 stays exactly upright, with all urgencies 0, until it is
    pushed. With other references, the urgencies are equal until the first motion has passed through
    the delay lines.
    """
    kind = rng.choice(("leaning", "leaning", "leaning", "upright", "equal needs"))
    if kind == "leaning":
        uniform = rng.uniform
        return [InitialPose(uniform(-0.3, 0.3), uniform(-0.1, 0.1)) for _ in range(size)]
    urgency_rad = 0.0 if kind == "upright" else rng.uniform(0.0, 0.1)
    return [InitialPose(0.0, rng.choice((-urgency_rad, urgency_rad))) for _ in range(size)]


def _board(
    paper: Scenario, index: int, structure: Structure, *, pose: InitialPose, rng: Random
) -> BoardSettings:
    size, parent = len(structure.parents), structure.parents[index]
    is_leaf = not structure.children[index]
    template = paper.boards[2 if is_leaf else min(index, 1)]
    return replace(
        template,
        joint=f"joint{index}",
        controls=rng.choice(tuple(Controls)),
        parent=None if parent == index - 1 else parent,
        imu=is_leaf or rng.random() < 0.2,
        reference_rad=pose.reference_rad,
        initial_rad=pose.initial_rad,
        servo=replace(template.servo, torque_limit_nm=rng.choice(LIMITS_NM)),
        lumped_delay_ticks=size - 1 + rng.randint(0, 6),
        clock=rng.choice((STEADY, STEADY, STEADY, SLOW_TO_START)),
        sensors=_sensors(rng),
        unattended=UnattendedJoint(rng.choice(("limp", "braked", "passive")), 100.0, 5.0),
    )


def _sensors(rng: Random) -> SensorSpec:
    """Draw exact sensors, or ones with a noisy gyroscope and IMU and possibly a coarse encoder.

    Quantised angles also cause ties between urgencies.
    """
    if rng.random() < 0.8:
        return EXACT
    return SensorSpec(
        encoder_step_rad=rng.choice((0.0, 2.0 * pi / 2**14, 0.01)),
        joint_rate_noise_rad_s_per_sqrt_hz=rng.choice((0.0, 1e-4, 2e-3)),
        imu_noise_rad_per_sqrt_hz=rng.choice((0.0, 1e-5, 1e-4)),
        imu_rate_noise_rad_s_per_sqrt_hz=rng.choice((0.0, 1e-4)),
    )


def _rates(rng: Random) -> Rates:
    return Rates(
        command=rng.choice((0.0, 0.03, 0.1, 0.5)),
        death=rng.choice((0.0, 0.0, 0.003, 0.02)),
        freeze=rng.choice((0.0, 0.0, 0.003, 0.02)),
        wake=rng.choice((0.05, 0.5)),
        enrol=rng.choice((0.05, 0.3, 1.0)),
        bad_readings=rng.choice((0.0, 0.0, 0.005)),
        garbage=rng.choice((0.0, 0.1, 0.5)),
    )
