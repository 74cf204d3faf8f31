"""The faults that a search can add to a scenario, and the parts of a robot that they can hit."""

from typing import Any, Literal, NamedTuple, assert_never

from protocol.robot.modules import Attach
from protocol.robot.scenario import BoardSettings, Scenario
from protocol.robot.sensors import FaultKind, SensorName

Kind = Literal["cut", "one-way", "unplug", "sensor", "loss", "delay", "push"]
Length = Literal["own", "extended", "follow-up"]
"""The durations of a run, in increasing order. The first is that of the scenario."""


class Target(NamedTuple):
    """A kind of fault and the part that it hits."""

    kind: Kind
    name: str
    """A link (`knee-hip`, sender first), a joint, a sensor (`hip.imu`) or a segment."""
    boards: tuple[int, ...] = ()
    """The boards that must be present when the fault begins."""
    sensor_faults: tuple[FaultKind, ...] = ()
    """For a sensor, the fault types to test. The first one covers the whole scenario."""


class Fault(NamedTuple):
    """One timed event that is added to a scenario."""

    target: Target
    start_tick: int
    ticks: int
    value: FaultKind | float | None = None
    """A sensor's fault type, a loss probability, a delay in ticks, or a force in N."""

    @property
    def end_tick(self) -> int:
        """The first tick after the fault."""
        return self.start_tick + self.ticks


class Plan(NamedTuple):
    """All changes to the scenario for one run. The default plan changes nothing."""

    faults: tuple[Fault, ...] = ()
    loss: float | None = None
    """Loss probability of every link, for the whole run."""
    seed_offset: int = 0
    """Added to the scenario's seed."""
    length: Length = "own"

    @property
    def is_fault_free(self) -> bool:
        """Whether the plan adds no fault."""
        return not self.faults and self.loss is None

    @property
    def first_tick(self) -> int | None:
        """The start of the first timed fault, if there is one."""
        return min((fault.start_tick for fault in self.faults), default=None)


def used_boards(scenario: Scenario) -> list[int]:
    """List the boards of a run. A socket counts if a module is scheduled for it."""
    modules = {
        event.command.board for event in scenario.events if isinstance(event.command, Attach)
    }
    return sorted({*scenario.built_in, *modules})


def outage_targets(scenario: Scenario) -> list[Target]:
    """List the rows of the tolerance table."""
    joints, boards = scenario.joints, used_boards(scenario)
    arcs = [(a, b) for a in boards for b in scenario.adjacency[a] if b in boards]
    return [
        *(Target("cut", f"{joints[a]}-{joints[b]}", (a, b)) for a, b in arcs if a < b),
        *(Target("one-way", f"{joints[a]}-{joints[b]}", (a, b)) for a, b in arcs),
        *(Target("unplug", joints[board], (board,)) for board in boards),
        *(
            Target("sensor", f"{joints[board]}.{sensor}", (board,), faults)
            for board in boards
            for sensor in scenario.boards[board].sensor_names
            if (faults := searched_faults(scenario.boards[board], sensor))
        ),
    ]


def searched_faults(board: BoardSettings, sensor: SensorName) -> tuple[FaultKind, ...]:
    """Return the fault types of a sensor that its board can detect, and a stuck encoder."""
    match sensor:
        case "torque" | "foot":
            return ()
        case "encoder" if board.sensors.differentiates:
            # No independent rate contradicts an angle that stands still, so the board acts on it.
            return ("stuck", "off", "garbage", "intermittent")
        case "imu":
            # A delayed angle agrees with its equally delayed rate.
            return ("off", "stuck", "garbage", "slow", "intermittent")
        case "encoder" | "gyroscope":
            return ("off", "stuck", "garbage", "slow", "intermittent", "delayed")
        case _:
            assert_never(sensor)


def push_target(scenario: Scenario) -> Target:
    """Return the heaviest segment, which is the trunk of a humanoid."""
    board = max(scenario.built_in, key=lambda board: (scenario.boards[board].link.mass_kg, board))
    return Target("push", scenario.link_names[board])


def seconds(ticks: float, tick_s: float) -> float:
    """Convert ticks to seconds without the rounding noise of the product."""
    return float(f"{ticks * tick_s:.12g}")


def event_table(fault: Fault, tick_s: float) -> dict[str, Any]:
    """Return the `[[event]]` table of a fault. No `heal` or `ok` of the scenario can end it."""
    return {
        "at_s": seconds(fault.start_tick, tick_s),
        **_action(fault, tick_s),
        "duration_s": seconds(fault.ticks, tick_s),
        **({} if fault.target.kind in ("unplug", "push") else {"protected": True}),
    }


def _action(fault: Fault, tick_s: float) -> dict[str, Any]:
    kind, name = fault.target.kind, fault.target.name
    action: dict[str, Any]
    match kind:
        case "cut":
            action = {"do": "cut", "link": name}
        case "one-way":
            action = {"do": "cut", "link": name, "one_way": True}
        case "unplug":
            action = {"do": "unplug", "joint": name}
        case "sensor":
            joint, _, sensor = name.rpartition(".")
            action = {"do": "sensor", "joint": joint, "sensor": sensor, "fault": fault.value}
        case "loss":
            action = {"do": "faults", "link": name, "loss": fault.value}
        case "delay":
            assert isinstance(fault.value, int | float)
            action = {"do": "faults", "link": name, "delay_ms": seconds(1e3 * fault.value, tick_s)}
        case "push":
            action = {"do": "push", "segment": name, "force_n": fault.value}
        case _:
            assert_never(kind)
    return action


def describe(fault: Fault, tick_s: float) -> str:
    """Describe a fault in a few words, e.g. `cut knee-hip for 42 ms at 0.1 s`."""
    kind, name, value = fault.target.kind, fault.target.name, fault.value
    subject = f"{kind} {name}"
    if kind == "one-way":
        subject = f"cut {name} one way"
    elif isinstance(value, str):
        subject = f"{name} {value}"
    elif value is not None:
        amounts = {
            "loss": f"{100 * value:g} % loss on",
            "delay": f"{seconds(1e3 * value, tick_s):g} ms delay on",
            "push": f"{value:g} N push on",
        }
        subject = f"{amounts[kind]} {name}"
    duration_ms, start_s = seconds(1e3 * fault.ticks, tick_s), seconds(fault.start_tick, tick_s)
    return f"{subject} for {duration_ms:g} ms at {start_s:g} s"
