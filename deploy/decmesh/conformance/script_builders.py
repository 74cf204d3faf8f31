"""Script builders. Each records an in-process run and may then modify its inputs.

Scripts are built for the requested joint of the scenario in which the board will run. To keep them
short, faults are injected as early as possible.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from math import nan

from decmesh.conformance.script import (
    Cue,
    Input,
    Script,
    build_script,
    enrolment_reply,
    record_scripts,
)
from decmesh.scenario.load import load
from module_agent.firmware.config import BoardConfig, board_config
from protocol.robot.body_changes import SegmentOrder
from protocol.robot.events import PERFECT, LinkOrder, ReferenceOrder, encode_board_command
from protocol.robot.scenario import Scenario, next_run_id, run_id
from protocol.wire.enrolment import EnrolmentVerdict
from protocol.wire.frames import (
    NO_EPOCH,
    NO_TICK,
    VERSION,
    End,
    LinkFrame,
    Observation,
    decode,
    encode,
    seal,
)

UNPLUG_TICK, PLUG_TICK = 10, 12
"""Ticks in which a board is unplugged and plugged in again."""
FAULT_TICK = 3
"""The tick in which invalid frames are injected."""
DEFECT_OF_TICK = {11: "crc", 12: "crc", 14: "version", 15: "version", 17: "range", 18: "range"}
"""The defect of the only frame of a tick. Each follows a valid frame once, and a gap once."""
NAN_TICKS, NO_SAMPLE_TICKS, SILENT_TICK = range(5, 20), range(20, 58), 20
"""Ticks with NaN readings, ticks without body data, and the first tick without elections."""
LATE_TICK, LOST_TICK = 2, 6
"""Sending ticks of the frame that arrives after the observation and of the lost frame."""
COMMAND_TICK = 12
FLOOD_FRAMES, FLOOD_TICKS = 1000, 8
NO_ELECTION = "election.enabled=false"
RETAINED_TICKS = 89
"""Number of ticks for which samples are retained beyond the lumped delay."""


class ScriptedRobot:
    """The scenario and joint for which scripts are built."""

    def __init__(self, source: str, settings: Sequence[str], joint: str) -> None:
        """Raise `ScenarioError`, or ValueError if the body has no such joint."""
        self.source = source
        self.settings = tuple(settings)
        self.joint = joint
        self.full_scenario = load(source, [*settings])
        self.board: BoardConfig = board_config(self.full_scenario, joint)

    @cached_property
    def fast_elections(self) -> str:
        """The override that sets a short election period."""
        return f"election.period_s={self.seconds(11 + 2 * self.full_scenario.election.rounds)}"

    @property
    def link_above(self) -> int | None:
        """The link to the first neighbour mounted on this board's segment, if any."""
        children = self.board.standing
        return self.board.neighbours.index(children[0]) if children else None

    def seconds(self, ticks: int) -> str:
        """Format the duration of a number of ticks in seconds."""
        return f"{ticks * self.full_scenario.run.tick_s:.9g}"

    def scenario(self, *settings: str, ticks: int) -> Scenario:
        """Load the scenario with a given length and overrides, without its events and faults."""
        defaults = [f"run.duration_s={self.seconds(ticks)}", "event=[]", "link=[]"]
        return load(self.source, [*self.settings, *defaults, *settings])

    def run(self, *settings: str, ticks: int = 40, incarnation: int = 1) -> Script:
        """Record this joint's script in a run of `scenario` with these overrides."""
        return record_scripts(self.scenario(*settings, ticks=ticks))[self.joint, incarnation]

    def replug(self, joint: str) -> str:
        """Return the override that unplugs a joint's board and plugs in a new one."""
        out_s, in_s = self.seconds(UNPLUG_TICK), self.seconds(PLUG_TICK)
        out_and_in = f'{{do="unplug", joint="{joint}", at_s={out_s}}}, '
        return f'event=[{out_and_in}{{do="plug", joint="{joint}", at_s={in_s}}}]'


ScriptBuilder = Callable[[ScriptedRobot], Script | None]
"""Builds a script, or returns None if the case does not apply to the joint."""


def _tick_of(given: Input) -> int:
    """Return the tick of an observation or link frame, or `NO_TICK` for other inputs."""
    if given.cue is Cue.OBSERVE:
        return decode(Observation, given.frame).tick
    return decode(LinkFrame, given.frame).tick if given.cue is Cue.RECEIVE else NO_TICK


def _map_inputs(script: Script, change: Callable[[Input], Iterable[Input]]) -> Script:
    """Replace each input by the result of `change`, and recompute the expected responses."""
    inputs = [new for given in script.inputs for new in change(given)]
    return build_script(script.scenario, script.joint, inputs)


def _map_observation(
    script: Script, tick: int, change: Callable[[Observation], Observation]
) -> Script:
    """Apply `change` to the observation of one tick."""

    def changed(given: Input) -> list[Input]:
        if given.cue is not Cue.OBSERVE or _tick_of(given) != tick:
            return [given]
        return [given._replace(frame=encode(change(decode(Observation, given.frame))))]

    return _map_inputs(script, changed)


def _map_link_frames(
    script: Script, change: Callable[[LinkFrame], LinkFrame], link: int | None = None
) -> Script:
    """Apply `change` to the frames received on one link, or on all if `link` is None."""

    def changed(given: Input) -> list[Input]:
        if given.cue is not Cue.RECEIVE or link not in (None, given.link):
            return [given]
        return [given._replace(frame=encode(change(decode(LinkFrame, given.frame))))]

    return _map_inputs(script, changed)


def _with_command(script: Script, order: LinkOrder | ReferenceOrder | SegmentOrder) -> Script:
    command = encode_board_command(order)
    return _map_observation(
        script, COMMAND_TICK, lambda observation: observation._replace(command=command)
    )


def _with_end(script: Script) -> Script:
    end = Input(Cue.END, encode(End(run_id(script.scenario.digest), "complete")))
    return build_script(script.scenario, script.joint, [*script.inputs, end])


def nominal(robot: ScriptedRobot) -> Script:
    """Build a run without faults or elections, followed by its end frame."""
    return _with_end(robot.run(NO_ELECTION))


def rejected_enrolment(verdict: EnrolmentVerdict) -> ScriptBuilder:
    """Return a builder for an enrolment that is rejected with `verdict`."""

    def build(robot: ScriptedRobot) -> Script:
        return build_script(robot.full_scenario, robot.joint, [enrolment_reply(0, 0, verdict)])

    return build


def early_observation(robot: ScriptedRobot) -> Script:
    """Deliver the first observation before the enrolment reply."""
    script = robot.run(NO_ELECTION, ticks=2)
    first = next(given for given in script.inputs if given.cue is Cue.OBSERVE)
    rest = [given for given in script.inputs if given is not first]
    return build_script(script.scenario, script.joint, [first, *rest])


def elections(robot: ScriptedRobot) -> Script:
    """Run three election epochs."""
    return robot.run(robot.fast_elections, ticks=50)


def elections_under_loss(robot: ScriptedRobot) -> Script:
    """Run elections while every link loses half of its frames."""
    return robot.run(robot.fast_elections, 'link=[{link="all", loss=0.5}]', ticks=80)


def keep_last(robot: ScriptedRobot) -> Script:
    """Make the neighbours drop out of all elections after the first."""

    def changed(link_frame: LinkFrame) -> LinkFrame:
        return link_frame._replace(epoch=NO_EPOCH) if link_frame.tick >= SILENT_TICK else link_frame

    rejects_policy = robot.full_scenario.election.active_protocol.has_one_winner_at_most
    protocol = ["election.protocol=max-consensus"] * rejects_policy
    script = robot.run(robot.fast_elections, *protocol, 'election.incomplete="keep-last"', ticks=80)
    return _map_link_frames(script, changed)


def repeated_observation(robot: ScriptedRobot) -> Script:
    """Repeat an observation, then send one that is out of sequence."""

    def twice(given: Input) -> list[Input]:
        if given.cue is not Cue.OBSERVE or _tick_of(given) != FAULT_TICK:
            return [given]
        observation = decode(Observation, given.frame)
        return [
            given,
            given,
            given._replace(frame=encode(observation._replace(tick=observation.tick + 3))),
        ]

    return _map_inputs(robot.run(ticks=8), twice)


def early_frames(robot: ScriptedRobot) -> Script:
    """Deliver the neighbours' frames of each tick before that tick's observation."""
    script = robot.run(robot.fast_elections, ticks=20)
    first, *rest = script.inputs
    in_order = sorted(rest, key=lambda given: (_tick_of(given), given.cue is Cue.OBSERVE))
    return build_script(script.scenario, script.joint, [first, *in_order])


def missing_frame(robot: ScriptedRobot) -> Script | None:
    """Deliver a neighbour's frame after the observation; later, have the plant waive one."""
    if not robot.board.neighbours:
        return None
    link = len(robot.board.neighbours) - 1

    def changed(given: Input) -> list[Input]:
        if (
            given.cue is Cue.RECEIVE
            and given.link == link
            and _tick_of(given) in (LATE_TICK, LOST_TICK)
        ):
            return []
        if given.cue is not Cue.OBSERVE or _tick_of(given) not in (LATE_TICK + 1, LOST_TICK + 1):
            return [given]
        frame = next(
            other
            for other in script.inputs
            if other.cue is Cue.RECEIVE
            and other.link == link
            and _tick_of(other) == _tick_of(given) - 1
        )
        if _tick_of(frame) == LATE_TICK:
            return [given, frame]
        observation = decode(Observation, given.frame)
        roster = [*observation.neighbours]
        roster[link] = roster[link]._replace(completed_tick=LOST_TICK - 1, waits=0)
        waived = encode(observation._replace(neighbours=tuple(roster)))
        return [given, given._replace(frame=waived), frame]

    script = robot.run(NO_ELECTION, ticks=12)
    return _map_inputs(script, changed)


def gaps(robot: ScriptedRobot) -> Script | None:
    """Withhold samples from above until the board holds, extrapolates and dead-reckons."""
    if robot.link_above is None:
        return None

    def changed(link_frame: LinkFrame) -> LinkFrame:
        return (
            link_frame._replace(sample_tick=NO_TICK)
            if link_frame.tick in NO_SAMPLE_TICKS
            else link_frame
        )

    script = robot.run(NO_ELECTION, ticks=NO_SAMPLE_TICKS.stop + robot.board.lumped_delay_ticks)
    return _map_link_frames(script, changed, robot.link_above)


def sample_retention(robot: ScriptedRobot) -> Script | None:
    """Send data for a sample that has just expired, and for the oldest retained one."""
    if robot.link_above is None:
        return None
    expired_tick = 128 - (robot.board.lumped_delay_ticks + RETAINED_TICKS)
    samples = {127: expired_tick, 130: expired_tick + 1}

    def old(link_frame: LinkFrame) -> LinkFrame:
        return link_frame._replace(sample_tick=samples.get(link_frame.tick, NO_TICK))

    return _map_link_frames(robot.run(NO_ELECTION, ticks=134), old, robot.link_above)


def bad_sensors(robot: ScriptedRobot) -> Script:
    """Make the board's encoder read NaN for a while and then recover."""

    def broken(given: Input) -> list[Input]:
        if given.cue is not Cue.OBSERVE or _tick_of(given) not in NAN_TICKS:
            return [given]
        observation = decode(Observation, given.frame)
        readings = observation.readings._replace(joint_rad=nan)
        return [given._replace(frame=encode(observation._replace(readings=readings)))]

    return _map_inputs(robot.run(NO_ELECTION, ticks=90), broken)


def invalid_frames(robot: ScriptedRobot) -> Script:
    """Inject neighbour frames in one tick, each invalid for a different reason."""

    def inject(given: Input) -> list[Input]:
        """Give every neighbour incarnation 2, so that incarnation 1 is outdated."""
        if given.cue is Cue.OBSERVE:
            observation = decode(Observation, given.frame)
            roster = tuple(other._replace(incarnation=2) for other in observation.neighbours)
            return [given._replace(frame=encode(observation._replace(neighbours=roster)))]
        if given.cue is not Cue.RECEIVE:
            return [given]
        link_frame = decode(LinkFrame, given.frame)._replace(incarnation=2)
        invalid = _invalid_variants(link_frame).values() if link_frame.tick == FAULT_TICK else ()
        return [given._replace(frame=frame) for frame in (encode(link_frame), *invalid)]

    return _map_inputs(robot.run(ticks=24), inject)


def _invalid_variants(link_frame: LinkFrame) -> dict[str, bytes]:
    """Return frames with altered data and one or two defects, by the first, which counts."""
    link_frame = link_frame._replace(lower_link_rad=link_frame.lower_link_rad + 1.0)
    frame = encode(link_frame)
    return {
        "size": frame[:4],
        "crc": frame[:-1] + bytes([frame[-1] ^ 1]),
        "version": seal(frame[:1] + bytes([VERSION + 1]) + frame[2:-4]),
        "kind": seal(frame[:2] + b"\x03" + frame[3:-4]),
        "run": encode(link_frame._replace(run_id=link_frame.run_id ^ 1, incarnation=1)),
        "incarnation": encode(link_frame._replace(incarnation=1, tick=link_frame.tick - 9)),
        "tick": encode(link_frame._replace(tick=link_frame.tick - 9, urgency=-1.0)),
        "range": encode(link_frame._replace(urgency=-1.0)),
    }


def flood(robot: ScriptedRobot) -> Script:
    """Inject a thousand invalid frames in one tick, on every link and from the plant.

    After `FLOOD_TICKS`, invalid frames replace some valid ones, which the plant waives.
    """

    def flooded(given: Input) -> list[Input]:
        if given.cue is Cue.ENROL or _tick_of(given) != FAULT_TICK:
            return [_with_defect(given)]
        damaged = given.frame[:-1] + bytes([given.frame[-1] ^ 1])
        ends = (damaged[n % len(damaged) :] for n in range(FLOOD_FRAMES))
        return [*(given._replace(frame=end) for end in ends), given]

    return _map_inputs(robot.run(NO_ELECTION, ticks=24), flooded)


def _with_defect(given: Input) -> Input:
    """Make a link frame of `DEFECT_OF_TICK` invalid, or waive it in the next observation."""
    tick = _tick_of(given)
    if given.cue is Cue.RECEIVE and tick in DEFECT_OF_TICK:
        invalid = _invalid_variants(decode(LinkFrame, given.frame))
        return given._replace(frame=invalid[DEFECT_OF_TICK[tick]])
    if given.cue is Cue.OBSERVE and tick - 1 in DEFECT_OF_TICK:
        observation = decode(Observation, given.frame)
        roster = tuple(other._replace(waits=0) for other in observation.neighbours)
        return given._replace(frame=encode(observation._replace(neighbours=roster)))
    return given


def freeze(robot: ScriptedRobot) -> Script:
    """Suspend the process for a while, as a debugger does."""

    def frozen(given: Input) -> list[Input]:
        stops = given.cue is Cue.OBSERVE and _tick_of(given) == FAULT_TICK
        return [Input(Cue.FREEZE), given] if stops else [given]

    return _map_inputs(robot.run(NO_ELECTION, ticks=8), frozen)


def replaced(robot: ScriptedRobot) -> Script:
    """Send an observation that is addressed to a newer incarnation."""
    return _map_observation(
        robot.run(ticks=4), 3, lambda observation: observation._replace(incarnation=2)
    )


def eviction(robot: ScriptedRobot) -> Script:
    """Evict the board and admit it again."""
    runs = record_scripts(robot.scenario(robot.replug(robot.joint), ticks=30))
    first, second = runs[robot.joint, 1], runs[robot.joint, 2]
    last = next(given for given in reversed(first.inputs) if given.cue is Cue.OBSERVE)
    observation = decode(Observation, last.frame)
    eviction = last._replace(
        frame=encode(observation._replace(tick=observation.tick + 1, incarnation=0))
    )
    return build_script(first.scenario, robot.joint, [*first.inputs, eviction, *second.inputs])


def plant_restart(robot: ScriptedRobot) -> Script:
    """Replace the plant by a new one that restarts the run with the next run ID."""
    script = robot.run(NO_ELECTION, ticks=4)
    run = next_run_id(run_id(script.scenario.digest))

    def renamed(given: Input) -> Input:
        match given.cue:
            case Cue.OBSERVE:
                frame = encode(decode(Observation, given.frame)._replace(run_id=run))
            case Cue.RECEIVE:
                frame = encode(decode(LinkFrame, given.frame)._replace(run_id=run))
            case _:
                return enrolment_reply(run, 1)
        return given._replace(frame=frame)

    again = map(renamed, script.inputs)
    inputs = [*script.inputs, Input(Cue.PLANT_LOST), *again]
    return build_script(script.scenario, script.joint, inputs)


def hot_plug(robot: ScriptedRobot) -> Script:
    """Plug the board into a running robot."""
    return robot.run(robot.replug(robot.joint), robot.fast_elections, ticks=50, incarnation=2)


def successor(robot: ScriptedRobot) -> Script | None:
    """Replace a neighbour by a new incarnation."""
    if not robot.board.neighbours:
        return None
    return robot.run(robot.replug(robot.board.neighbour_joints[-1]), ticks=24)


def loss(robot: ScriptedRobot) -> Script:
    """Drop random frames on every link."""
    return _faulty(robot, loss=0.3)


def bursts(robot: ScriptedRobot) -> Script:
    """Drop frames in bursts on every link."""
    return _faulty(robot, burst_start=0.2, burst_end=0.3, burst_loss=0.8)


def late_frames(robot: ScriptedRobot) -> Script:
    """Delay, duplicate and reorder frames on every link."""
    return _faulty(robot, delay_ms=2, jitter_ms=3, duplicate=0.3, reorder=0.3)


def _faulty(robot: ScriptedRobot, **changes: float) -> Script:
    values = ", ".join(f"{name}={value}" for name, value in changes.items())
    return robot.run(f'link=[{{link="all", {values}}}]')


def cut(robot: ScriptedRobot) -> Script:
    """Cut all links to the board with a command."""
    return _with_command(robot.run(), LinkOrder(-1, PERFECT._replace(cut=1.0)))


def reference(robot: ScriptedRobot) -> Script:
    """Change the board's reference with a command."""
    return _with_command(robot.run(robot.fast_elections), ReferenceOrder(0.25))


def segment_change(robot: ScriptedRobot) -> Script:
    """Replace the board's segment by a heavier one."""
    segment = robot.board.link
    heavier = SegmentOrder(
        2.0 * segment.mass_kg, segment.length_m, 0.5 * segment.com_m, segment.inertia_kg_m2
    )
    return _with_command(robot.run(NO_ELECTION), heavier)


def whole_run(source: str, ticks: int) -> ScriptBuilder:
    """Return a builder for an unmodified scenario, including its events and faults."""

    def build(robot: ScriptedRobot) -> Script:
        same = source == robot.source
        scenario = robot.full_scenario if same else load(source, [*robot.settings])
        return record_scripts(scenario, ticks=ticks)[robot.joint, 1]

    return build
