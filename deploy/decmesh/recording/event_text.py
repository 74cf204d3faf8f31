"""Short descriptions of recorded events, for reports and logs.

Every event type has a description; mypy reports a missing case.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Self, assert_never

from protocol.robot.body_changes import BodyCommand, Load, Refit, Swap
from protocol.robot.events import (
    IN_TICKS,
    PERFECT,
    Admission,
    BoardFault,
    Departure,
    Disturbance,
    EnergyLoss,
    Event,
    FrameWaived,
    FreshTorque,
    LinkChange,
    LinkCommand,
    LinkParameters,
    LinkRepair,
    MidwayDeparture,
    Pairs,
    Plug,
    Plugging,
    Push,
    Ready,
    ReferenceChange,
    SensorFault,
    Sides,
    StaleTorque,
    SupportCommand,
    Tilt,
    Tipping,
    Translation,
    Unplug,
    Wrench,
)
from protocol.robot.modules import PLACEHOLDER, Attach, ModuleRejection, decode_module
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import ALL, OK
from protocol.robot.stimuli import Points, Prts, RaisedCosine, Ramp, Sines, Stimulus
from protocol.robot.structure import all_pairs

ALL_LINKS, APART, NO_BOARD = "all links", "partitioned", "no board"
Pair = tuple[int, int]
Trouble = BoardFault | Departure | MidwayDeparture | FrameWaived | StaleTorque | ModuleRejection
"""What nobody has ordered, and somebody should know of."""
OfBoard = (
    Ready
    | Admission
    | Departure
    | MidwayDeparture
    | EnergyLoss
    | BoardFault
    | StaleTorque
    | FreshTorque
    | ModuleRejection
)
"""What happens to one board, but for commands."""


class EventFormatter:
    """Describes events using the joint and segment names of one robot."""

    def __init__(
        self,
        joints: Sequence[str],
        segments: Sequence[str],
        tick_s: float,
        links: Mapping[Pair, LinkParameters] | None = None,
    ) -> None:
        self.joints = joints
        self.segments = segments
        self.tick_s = tick_s
        self.links = links or {}
        """How each is from the start."""

    @classmethod
    def of(cls, scenario: Scenario) -> Self:
        """With the names that a scenario gives."""
        links = {pair: scenario.standing_link(*pair) for pair in all_pairs(scenario.near)}
        return cls(scenario.joints, scenario.link_names, scenario.run.tick_s, links)

    def standing(self) -> Iterator[str]:
        """What the scenario has for bad links from the start, a clause for each kind of bad."""
        for parameters in dict.fromkeys(self.links.values()):
            if parameters == PERFECT:
                continue
            bad = [pair for pair, those in self.links.items() if those == parameters]
            named = [] if len(bad) == len(self.links) else bad
            words = faults_in_words(parameters._asdict(), self.tick_s)
            yield f"{self._links(tuple(named))}, from the start: {words}"

    def event(self, event: Event) -> str:
        """One event as a clause."""
        if isinstance(event, LinkCommand):
            return f"{self._links(event.pairs)}: {self._of_links(event)}"
        if isinstance(event, Disturbance | BodyCommand | Refit):
            return f"{self.segments[event.link]}: {self._of_body(event)}"
        if isinstance(event, SupportCommand):
            return f"the support begins to {self.moved(event)}"
        if isinstance(event, FrameWaived | Sides | Tipping):
            return self._of_robot(event)
        if isinstance(event, ReferenceChange | SensorFault | Plugging | Attach):
            return f"{self.joints[event.board]}: {self._of_command(event)}"
        return f"{self.joints[event.board]}: {_of_board(event)}"

    def label(self, event: Disturbance) -> str:
        """What acts on the body, in a few letters for a timeline."""
        match event:
            case Push(link, force_n, _):
                return f"{self.segments[link]} {force_n:+g} N"
            case Wrench(link):
                return f"{self.segments[link]} {_wrench(event)}"
            case _:
                assert_never(event)

    def _of_links(self, event: LinkCommand) -> str:
        match event:
            case LinkChange(_, changes):
                return faults_in_words(changes, self.tick_s)
            case LinkRepair():
                return "faults cleared"
            case _:
                assert_never(event)

    def _of_body(self, event: Disturbance | BodyCommand | Refit) -> str:
        match event:
            case Push(_, force_n, ticks):
                return f"pushed with {force_n:+g} N{self._during(ticks)}"
            case Wrench(_, at_m):
                where = f"wrench applied {at_m:g} m from its joint"
                return f"{where}, {_wrench(event)}, {in_words(event.stimulus)}"
            case Load(_, mass_kg, at_m):
                done = "added" if mass_kg >= 0.0 else "removed"
                return f"{abs(mass_kg):g} kg {done}, {at_m:g} m from its joint"
            case Swap(_, mass_kg):
                return f"replaced by a segment of {mass_kg:g} kg"
            case Refit() if event.sheet == PLACEHOLDER:
                return f"module detached; energy change {event.energy_j:+.3g} J"
            case Refit(_, mass_kg, _, com_m, _, energy_j):
                now = f"now {mass_kg:.4g} kg, centre of mass {com_m:.3g} m from its joint"
                return f"{now}; energy change {energy_j:+.3g} J"
            case _:
                assert_never(event)

    def moved(self, event: SupportCommand) -> str:
        """What the support does, by how much and how."""
        match event:
            case Tilt(size_rad, stimulus):
                return f"tilt, {math.degrees(size_rad):g}°, {in_words(stimulus)}"
            case Translation(size_m, stimulus):
                return f"move forward, {100.0 * size_m:g} cm, {in_words(stimulus)}"
            case _:
                assert_never(event)

    def _of_robot(self, event: FrameWaived | Sides | Tipping) -> str:
        match event:
            case FrameWaived(sender, receiver):
                return (
                    f"{self.joints[receiver]}: continues without a frame from {self.joints[sender]}"
                )
            case Sides(sides):
                how = APART if len(sides) > 1 else "connected"
                return f"{how}: {sides_in_words(sides, self.joints) or NO_BOARD}"
            case Tipping(begins):
                return "the foot begins to tip" if begins else "the foot is flat again"
            case _:
                assert_never(event)

    def _of_command(self, event: ReferenceChange | SensorFault | Plugging | Attach) -> str:
        match event:
            case ReferenceChange(_, reference_rad):
                return f"reference {math.degrees(reference_rad):g}°"
            case SensorFault(_, which, fault, _, ticks):
                is_now = "restored" if fault == OK else fault + self._during(ticks)
                return f"{'all sensors are' if which == ALL else f'sensor {which} is'} {is_now}"
            case Unplug():
                return "unplug requested"
            case Plug():
                return "plug requested"
            case Attach(_, line):
                module = decode_module(line)
                return f"plug requested for module {module.name}, which controls {module.controls}"
            case _:
                assert_never(event)

    def _during(self, ticks: int) -> str:
        """For how long; of 0, nothing: for good."""
        return f" for {1e3 * ticks * self.tick_s:g} ms" if ticks else ""

    def _links(self, pairs: Pairs) -> str:
        return ", ".join(lanes_in_words(pairs, self.joints)) if pairs else ALL_LINKS


def _of_board(event: OfBoard) -> str:
    match event:
        case Ready():
            words = "start-up complete"
        case Admission(_, incarnation):
            words = f"admitted, incarnation {incarnation}"
        case Departure(_, why):
            words = f"disconnected: {why}"
        case MidwayDeparture(_, why):
            words = f"disconnected during the tick: {why}"
        case EnergyLoss(_, energy_j):
            words = f"joint stopped, dissipating {round(energy_j, 3):.3g} J"
        case BoardFault(_, code, text):
            words = f"fault {code} ({code.title}): {'; '.join(text.splitlines())}"
        case ModuleRejection(_, text):
            words = f"module rejected: {text}"
        case StaleTorque():
            words = "torque command expired; applying 0 N m"
        case FreshTorque():
            words = "torque commands resumed"
        case _:
            assert_never(event)
    return words


def faults_in_words(faults: dict[str, float], tick_s: float) -> str:
    """Name parameters that are bad; or, of a change, those that are bad no longer."""
    if faults.get("cut"):
        return "cut"
    bad = [
        f"{name.removesuffix('_ticks').replace('_', ' ')} "
        + (f"{1e3 * value * tick_s:g} ms" if name in IN_TICKS else f"{value:g}")
        for name, value in faults.items()
        if value != getattr(PERFECT, name)
    ]
    over = [name.removesuffix("_ticks").replace("_", " ") for name in faults]
    return ", ".join(bad) or f"{', '.join(over)} cleared"


def election_in_words(epoch: int, elected: Sequence[str]) -> str:
    """Describe a failed election by the boards that it enabled."""
    if len(elected) == 1:
        return f"epoch {epoch}: {elected[0]} enabled without agreement"
    who = f"several boards enabled ({', '.join(elected)})" if elected else "no board enabled"
    return f"epoch {epoch}: {who}"


def sides_in_words(sides: Sequence[Sequence[int]], joints: Sequence[str]) -> str:
    """Name the boards on each side of a gap."""
    return " | ".join(", ".join(joints[board] for board in side) for side in sides)


def lanes_in_words(bad: Sequence[Pair], joints: Sequence[str]) -> dict[str, int]:
    """Name links, both directions as one where both are meant; with their order."""
    lanes = {}
    for sender, receiver in bad:
        order = 2 * max(sender, receiver)
        if (receiver, sender) in bad:
            lower, upper = sorted((sender, receiver))
            lanes[f"{joints[lower]}-{joints[upper]}"] = order
        else:
            lanes[f"{joints[sender]} → {joints[receiver]}"] = order + 1
    return lanes


def in_words(stimulus: Stimulus) -> str:
    """How something moves in time."""
    match stimulus:
        case Prts(states, _, cycles):
            how = f"{cycles} cycles" if cycles > 1 else "a cycle"
            return f"{how} of a PRTS of {states} states in {stimulus.period_s:g} s"
        case RaisedCosine(out_s):
            return f"as a raised cosine of {out_s:g} s"
        case Ramp(ramp_s):
            return f"as a ramp of {ramp_s:g} s"
        case Sines((frequency_hz,)):
            return f"as a sine of {frequency_hz:g} Hz for {stimulus.length_s:g} s"
        case Sines(frequencies_hz):
            span = f"{min(frequencies_hz):g} to {max(frequencies_hz):g} Hz"
            return f"as {len(frequencies_hz)} sines of {span} for {stimulus.length_s:g} s"
        case Points():
            return f"following a profile from a file for {stimulus.duration_s:g} s"
        case _:
            assert_never(stimulus)


def _wrench(event: Wrench) -> str:
    """Its largest force and moment; of each what there is."""
    parts = [(event.forward_n, "N forward"), (event.up_n, "N up"), (event.moment_nm, "N m")]
    return ", ".join(f"{size:+g} {unit}" for size, unit in parts if size) or "0 N"
