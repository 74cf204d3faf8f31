"""How scripts are made: runs in the twin, in which something is then changed.

Rule 1: scripts are made for the joint that is asked for, of the scenario that it is to drive in.
Rule 2: they are short. What has to go wrong does so as soon as it can.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property
from math import nan

from decmesh.conformance.script import Cue, Input, Script, answered, overheard, written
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

OUT_TICK, IN_TICK = 10, 12
"""When a board is pulled, and put in again."""
WRONG_TICK = 3
"""When frames are of no use."""
NAN_TICKS, BLIND_TICKS, SILENT_TICK = range(5, 20), range(20, 58), 20
"""When own sensors say nothing, a neighbour nothing of the body, and all nothing of elections."""
LATE_TICK, LOST_TICK = 2, 6
"""When the frame is said that comes after the observation, and that which does not come."""
COMMAND_TICK = 12
STORM_FRAMES = 1000
NO_ELECTION = "election.enabled=false"
KEPT_TICKS = 89
"""How long samples are remembered, besides the lumped delay."""


class ScriptedRobot:
    """For which joint of which scenario scripts are made."""

    def __init__(self, source: str, settings: Sequence[str], joint: str) -> None:
        """Raises `ScenarioError`, or ValueError when the body has no such joint."""
        self.source = source
        self.settings = tuple(settings)
        self.joint = joint
        self.whole = load(source, [*settings])
        self.board: BoardConfig = board_config(self.whole, joint)

    @cached_property
    def quick(self) -> str:
        """The setting for elections as often as can be."""
        return f"election.period_s={self.after_s(11 + 2 * self.whole.election.rounds)}"

    @property
    def above(self) -> int | None:
        """The link of the first neighbour whose joint stands on this board's link."""
        standing = self.board.standing
        return self.board.neighbours.index(standing[0]) if standing else None

    def after_s(self, ticks: int) -> str:
        """When so many ticks are over."""
        return f"{ticks * self.whole.run.tick_s:.9g}"

    def scenario(self, *settings: str, ticks: int) -> Scenario:
        """The scenario, without events and faults, shorter and otherwise changed."""
        plain = [f"run.duration_s={self.after_s(ticks)}", "event=[]", "link=[]"]
        return load(self.source, [*self.settings, *plain, *settings])

    def run(self, *settings: str, ticks: int = 40, incarnation: int = 1) -> Script:
        """What the board of the joint is given in such a run."""
        return overheard(self.scenario(*settings, ticks=ticks))[self.joint, incarnation]

    def exchange(self, joint: str) -> str:
        """The setting that has the board of a joint pulled and another put in."""
        out_s, in_s = self.after_s(OUT_TICK), self.after_s(IN_TICK)
        out_and_in = f'{{do="unplug", joint="{joint}", at_s={out_s}}}, '
        return f'event=[{out_and_in}{{do="plug", joint="{joint}", at_s={in_s}}}]'


Recipe = Callable[[ScriptedRobot], Script | None]
"""None: the joint cannot show it."""


def _said_in(one: Input) -> int:
    """The tick of an observation or of a neighbour's frame; `NO_TICK` of anything else."""
    if one.cue is Cue.OBSERVE:
        return decode(Observation, one.frame).tick
    return decode(LinkFrame, one.frame).tick if one.cue is Cue.HEAR else NO_TICK


def _changed(script: Script, change: Callable[[Input], Iterable[Input]]) -> Script:
    """The script with other inputs in the place of each; what is due is asked again."""
    inputs = [new for one in script.inputs for new in change(one)]
    return written(script.scenario, script.joint, inputs)


def _observed(script: Script, tick: int, change: Callable[[Observation], Observation]) -> Script:
    """The script with a change to the observation of one tick."""

    def changed(one: Input) -> list[Input]:
        if one.cue is not Cue.OBSERVE or _said_in(one) != tick:
            return [one]
        return [one._replace(frame=encode(change(decode(Observation, one.frame))))]

    return _changed(script, changed)


def _heard(
    script: Script, change: Callable[[LinkFrame], LinkFrame], link: int | None = None
) -> Script:
    """The script with a change to what is heard, on one link or on all."""

    def changed(one: Input) -> list[Input]:
        if one.cue is not Cue.HEAR or link not in (None, one.link):
            return [one]
        return [one._replace(frame=encode(change(decode(LinkFrame, one.frame))))]

    return _changed(script, changed)


def _commanded(script: Script, order: LinkOrder | ReferenceOrder | SegmentOrder) -> Script:
    command = encode_board_command(order)
    return _observed(script, COMMAND_TICK, lambda seen: seen._replace(command=command))


def _with_end(script: Script) -> Script:
    end = Input(Cue.END, encode(End(run_id(script.scenario.digest), "complete")))
    return written(script.scenario, script.joint, [*script.inputs, end])


def calm(robot: ScriptedRobot) -> Script:
    """Nothing happens, and the run ends."""
    return _with_end(robot.run(NO_ELECTION))


def refused(verdict: EnrolmentVerdict) -> Recipe:
    """Not let in, for a reason."""

    def made(robot: ScriptedRobot) -> Script:
        return written(robot.whole, robot.joint, [answered(0, 0, verdict)])

    return made


def overtaken(robot: ScriptedRobot) -> Script:
    """The first observation is here before the answer to the request is."""
    script = robot.run(NO_ELECTION, ticks=2)
    first = next(one for one in script.inputs if one.cue is Cue.OBSERVE)
    rest = [one for one in script.inputs if one is not first]
    return written(script.scenario, script.joint, [first, *rest])


def elections(robot: ScriptedRobot) -> Script:
    """Three epochs."""
    return robot.run(robot.quick, ticks=50)


def elections_under_loss(robot: ScriptedRobot) -> Script:
    """Every link loses half of its frames."""
    return robot.run(robot.quick, 'link=[{link="all", loss=0.5}]', ticks=80)


def keep_last(robot: ScriptedRobot) -> Script:
    """After the first election the neighbours take no part in any."""

    def changed(said: LinkFrame) -> LinkFrame:
        return said._replace(epoch=NO_EPOCH) if said.tick >= SILENT_TICK else said

    # A quorum election rejects this policy.
    protocol = ["election.protocol=max-consensus"] if robot.whole.election.has_quorum else []
    script = robot.run(robot.quick, *protocol, 'election.incomplete="keep-last"', ticks=80)
    return _heard(script, changed)


def said_again(robot: ScriptedRobot) -> Script:
    """An observation comes again, and then one of a tick that is not next."""

    def twice(one: Input) -> list[Input]:
        if one.cue is not Cue.OBSERVE or _said_in(one) != WRONG_TICK:
            return [one]
        seen = decode(Observation, one.frame)
        return [one, one, one._replace(frame=encode(seen._replace(tick=seen.tick + 3)))]

    return _changed(robot.run(ticks=8), twice)


def early_frames(robot: ScriptedRobot) -> Script:
    """All that neighbours say in a tick is here before the observation of that tick."""
    script = robot.run(robot.quick, ticks=20)
    first, *rest = script.inputs
    in_order = sorted(rest, key=lambda one: (_said_in(one), one.cue is Cue.OBSERVE))
    return written(script.scenario, script.joint, [first, *in_order])


def missing_frame(robot: ScriptedRobot) -> Script | None:
    """A neighbour's frame comes after the observation; later one does not, and is given up."""
    if not robot.board.neighbours:
        return None
    link = len(robot.board.neighbours) - 1

    def changed(one: Input) -> list[Input]:
        if one.cue is Cue.HEAR and one.link == link and _said_in(one) in (LATE_TICK, LOST_TICK):
            return []
        if one.cue is not Cue.OBSERVE or _said_in(one) not in (LATE_TICK + 1, LOST_TICK + 1):
            return [one]
        frame = next(
            other
            for other in script.inputs
            if other.cue is Cue.HEAR and other.link == link and _said_in(other) == _said_in(one) - 1
        )
        if _said_in(frame) == LATE_TICK:
            return [one, frame]
        seen = decode(Observation, one.frame)
        roster = [*seen.neighbours]
        roster[link] = roster[link]._replace(completed_tick=LOST_TICK - 1, waits=0)
        given_up = encode(seen._replace(neighbours=tuple(roster)))
        return [one, one._replace(frame=given_up), frame]

    script = robot.run(NO_ELECTION, ticks=12)
    return _changed(script, changed)


def gaps(robot: ScriptedRobot) -> Script | None:
    """Whoever is above knows nothing for long enough to hold, to extrapolate and to reckon."""
    if robot.above is None:
        return None

    def changed(said: LinkFrame) -> LinkFrame:
        return said._replace(sample_tick=NO_TICK) if said.tick in BLIND_TICKS else said

    script = robot.run(NO_ELECTION, ticks=BLIND_TICKS.stop + robot.board.lumped_delay_ticks)
    return _heard(script, changed, robot.above)


def memory(robot: ScriptedRobot) -> Script | None:
    """What comes of a sample that is just forgotten, and of one that is just not."""
    if robot.above is None:
        return None
    forgotten = 128 - (robot.board.lumped_delay_ticks + KEPT_TICKS)
    samples = {127: forgotten, 130: forgotten + 1}

    def old(said: LinkFrame) -> LinkFrame:
        return said._replace(sample_tick=samples.get(said.tick, NO_TICK))

    return _heard(robot.run(NO_ELECTION, ticks=134), old, robot.above)


def bad_sensors(robot: ScriptedRobot) -> Script:
    """The own encoder says what is no number, and then works again."""

    def broken(one: Input) -> list[Input]:
        if one.cue is not Cue.OBSERVE or _said_in(one) not in NAN_TICKS:
            return [one]
        seen = decode(Observation, one.frame)
        readings = seen.readings._replace(joint_rad=nan)
        return [one._replace(frame=encode(seen._replace(readings=readings)))]

    return _changed(robot.run(NO_ELECTION, ticks=90), broken)


def refusals(robot: ScriptedRobot) -> Script:
    """In one tick, frames of neighbours that are of no use, each for another reason."""

    def more(one: Input) -> list[Input]:
        """Every neighbour is the second at its joint, so there is an old incarnation."""
        if one.cue is Cue.OBSERVE:
            seen = decode(Observation, one.frame)
            roster = tuple(other._replace(incarnation=2) for other in seen.neighbours)
            return [one._replace(frame=encode(seen._replace(neighbours=roster)))]
        if one.cue is not Cue.HEAR:
            return [one]
        said = decode(LinkFrame, one.frame)._replace(incarnation=2)
        wrong = _wrong(said) if said.tick == WRONG_TICK else ()
        return [one._replace(frame=frame) for frame in (encode(said), *wrong)]

    return _changed(robot.run(ticks=24), more)


def _wrong(said: LinkFrame) -> Iterator[bytes]:
    """Frames that say something else and have one thing wrong, or two: then the first counts."""
    said = said._replace(lower_link_rad=said.lower_link_rad + 1.0)
    frame = encode(said)
    yield frame[:4]
    yield frame[:-1] + bytes([frame[-1] ^ 1])
    yield seal(frame[:1] + bytes([VERSION + 1]) + frame[2:-4])
    yield seal(frame[:2] + b"\x03" + frame[3:-4])
    yield encode(said._replace(run_id=said.run_id ^ 1, incarnation=1))
    yield encode(said._replace(incarnation=1, tick=said.tick - 9))
    yield encode(said._replace(tick=said.tick - 9, urgency=-1.0))
    yield encode(said._replace(urgency=-1.0))


def storm(robot: ScriptedRobot) -> Script:
    """In one tick, frames by the thousand that are of no use, on every link and from the plant."""

    def flooded(one: Input) -> list[Input]:
        if one.cue is Cue.ENROL or _said_in(one) != WRONG_TICK:
            return [one]
        damaged = one.frame[:-1] + bytes([one.frame[-1] ^ 1])
        ends = (damaged[n % len(damaged) :] for n in range(STORM_FRAMES))
        return [*(one._replace(frame=end) for end in ends), one]

    return _changed(robot.run(NO_ELECTION, ticks=8), flooded)


def freeze(robot: ScriptedRobot) -> Script:
    """The process is stopped for a while, as by a debugger."""

    def frozen(one: Input) -> list[Input]:
        stops = one.cue is Cue.OBSERVE and _said_in(one) == WRONG_TICK
        return [Input(Cue.FREEZE), one] if stops else [one]

    return _changed(robot.run(NO_ELECTION, ticks=8), frozen)


def replaced(robot: ScriptedRobot) -> Script:
    """The plant speaks to another board of the joint."""
    return _observed(robot.run(ticks=4), 3, lambda seen: seen._replace(incarnation=2))


def given_up(robot: ScriptedRobot) -> Script:
    """The plant has gone on without the board, and lets it in again."""
    runs = overheard(robot.scenario(robot.exchange(robot.joint), ticks=30))
    first, second = runs[robot.joint, 1], runs[robot.joint, 2]
    last = next(one for one in reversed(first.inputs) if one.cue is Cue.OBSERVE)
    seen = decode(Observation, last.frame)
    gone = last._replace(frame=encode(seen._replace(tick=seen.tick + 1, incarnation=0)))
    return written(first.scenario, robot.joint, [*first.inputs, gone, *second.inputs])


def another_plant(robot: ScriptedRobot) -> Script:
    """The plant's process ends, and another one begins the run anew under another name."""
    script = robot.run(NO_ELECTION, ticks=4)
    run = next_run_id(run_id(script.scenario.digest))

    def renamed(one: Input) -> Input:
        match one.cue:
            case Cue.OBSERVE:
                frame = encode(decode(Observation, one.frame)._replace(run_id=run))
            case Cue.HEAR:
                frame = encode(decode(LinkFrame, one.frame)._replace(run_id=run))
            case _:
                return answered(run, 1)
        return one._replace(frame=frame)

    again = map(renamed, script.inputs)
    inputs = [*script.inputs, Input(Cue.PLANT_GOES), *again]
    return written(script.scenario, script.joint, inputs)


def hot_plug(robot: ScriptedRobot) -> Script:
    """The board is put in while the others go on."""
    return robot.run(robot.exchange(robot.joint), robot.quick, ticks=50, incarnation=2)


def successor(robot: ScriptedRobot) -> Script | None:
    """A neighbour is replaced."""
    if not robot.board.neighbours:
        return None
    return robot.run(robot.exchange(robot.board.neighbour_joints[-1]), ticks=24)


def loss(robot: ScriptedRobot) -> Script:
    """Every link loses frames."""
    return _faulty(robot, loss=0.3)


def bursts(robot: ScriptedRobot) -> Script:
    """Every link loses frames in bursts."""
    return _faulty(robot, burst_start=0.2, burst_end=0.3, burst_loss=0.8)


def late_frames(robot: ScriptedRobot) -> Script:
    """Every link delays frames, doubles them, and has them overtaken."""
    return _faulty(robot, delay_ms=2, jitter_ms=3, duplicate=0.3, reorder=0.3)


def _faulty(robot: ScriptedRobot, **changes: float) -> Script:
    values = ", ".join(f"{name}={value}" for name, value in changes.items())
    return robot.run(f'link=[{{link="all", {values}}}]')


def cut(robot: ScriptedRobot) -> Script:
    """All links to the board are cut by a command."""
    return _commanded(robot.run(), LinkOrder(-1, PERFECT._replace(cut=1.0)))


def reference(robot: ScriptedRobot) -> Script:
    """The board gets another reference."""
    return _commanded(robot.run(robot.quick), ReferenceOrder(0.25))


def own_link(robot: ScriptedRobot) -> Script:
    """The board's own link is exchanged for a heavier one."""
    own = robot.board.link
    heavier = SegmentOrder(2.0 * own.mass_kg, own.length_m, 0.5 * own.com_m, own.inertia_kg_m2)
    return _commanded(robot.run(NO_ELECTION), heavier)


def whole_run(source: str, ticks: int) -> Recipe:
    """A scenario as it is, with its events and faults."""

    def made(robot: ScriptedRobot) -> Script:
        same = source == robot.source
        scenario = robot.whole if same else load(source, [*robot.settings])
        return overheard(scenario, ticks=ticks)[robot.joint, 1]

    return made
