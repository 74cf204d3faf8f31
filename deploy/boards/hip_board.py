"""The hip of the paper's robot as a program of its own: `python hip_board.py BOARD.json`.

It needs eclipse-zenoh and msgpack, and imports nothing from decmesh, so copy it and change it.
Section numbers refer to decmesh's wire specification, protocol/README.md.

Plant and boards advance in lockstep. In tick k the board

1. receives its sensor readings from the plant, in an observation;
2. waits for the link frame that the knee sent in tick k - 1;
3. runs one round of max-consensus, which elects the one joint that may move;
4. computes its torque from the readings of one lumped delay ago;
5. sends its vote and the trunk's state to the knee, and its torque to the plant.

`Hip.step` is that tick, without clock or network. `Node` connects it to Zenoh.

The formulas keep the specification's order of operations, so the robot moves exactly as with the
built-in board. The program has no optional features and no safe state: it exits if the scenario
needs a feature, or if a reading is impossible.
"""

import json
import secrets
import sys
import zlib
from collections import defaultdict, deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from enum import IntEnum
from functools import partial
from math import atan2, cos, sin
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Any, NamedTuple, TypeVar

import msgpack
import zenoh

VERSION = 3
NO_TICK, NO_EPOCH = -(2**31), -1
SYNCING, RUNNING = 1, 2
MAGNITUDE_MAX = 1e6  # Of a value in a link frame.
RATE_RAD_S_MAX = 1e3  # Of a working sensor.
COUNTERS, INCOMPLETE_EPOCHS = 16, 4  # A torque frame reports one diagnostic counter, in turn.
GRAVITY_M_S2 = 9.81


# The board configuration (section 17)


class Config(NamedTuple):
    """The keys that this board uses."""

    rig: str
    joint: str
    board: int
    boards: int
    neighbours: list[str]
    neighbour_boards: list[int]
    scenario_digest: str
    session: str
    seed: int
    link_faults: list[float]
    tick_s: float
    lumped_delay_ticks: int
    period_ticks: int
    rounds: int
    keeps_last: int
    mass_kg: float
    length_m: float
    com_m: float
    inertia_kg_m2: float
    imu_height_m: float
    reference_rad: float
    kp_nm_rad: float
    kd_nm_s_rad: float
    ki_nm_rad_s: float
    g_servo: float
    gravity_nm_rad: float
    torque_limit_nm: float


def read_config(path: Path) -> Config:
    """Read the configuration, or exit if the scenario needs more than this board implements."""
    keys = json.loads(path.read_text())
    is_top_joint = [other < keys["board"] for other in keys["neighbour_boards"]] == [True]
    unsupported = {
        f"wire version {keys['version']}": keys["version"] != VERSION,
        "a joint other than the top one of a chain": not is_top_joint,
        "a segment without an IMU": not keys["imu"],
        f"control of {keys['controls']}": keys["controls"] != "link-orientation",
        "realtime mode": keys["realtime"],
        "portable arithmetic": keys.get("portable"),
        **{f"the feature {name}": True for name in keys.get("features", [])},
    }
    if needed := ", ".join(name for name, is_needed in unsupported.items() if is_needed):
        sys.exit(f"this program does not support {needed}; extend it, or use the built-in board")
    return Config(*(keys[name] for name in Config._fields))


# Frames (section 3). Their fields travel by position.


class Readings(NamedTuple):
    joint_rad: float
    joint_rad_s: float
    joint_torque_nm: float
    imu_rad: float
    imu_rad_s: float
    foot_force_n: float
    foot_cop_m: float
    imu_across_m_s2: float
    imu_along_m_s2: float


class Neighbour(NamedTuple):
    """An entry of the roster. Only the plant decides which boards are present."""

    incarnation: int  # Counts the boots of the joint's board; 0: absent.
    completed_tick: int
    waits: int


class Observation(NamedTuple):
    """From the plant, once per tick."""

    run_id: int
    incarnation: int
    tick: int
    readings: list[float]
    command: bytes
    neighbours: list[list[int]]


class LinkFrame(NamedTuple):
    """To each neighbour, once per tick: a vote, and the state of the body beyond the link."""

    run_id: int
    incarnation: int
    tick: int
    heard_tick: int
    epoch: int
    round: int
    urgency: float
    candidate: int
    sample_tick: int
    felt: int  # 1: the last six fields are valid.
    lower_link_rad: float
    lower_link_rad_s: float
    mass_kg: float
    com_x_m: float
    com_y_m: float
    com_x_m_s: float
    com_y_m_s: float
    lower_link_rad_s2: float
    joint_x_m_s2: float
    joint_y_m_s2: float
    force_x_n: float
    force_y_n: float
    moment_nm: float


class Receipt(NamedTuple):
    """The use of one link in one tick."""

    heard_mask: int  # Bit j: the frame sent in tick k - 1 - j was consumed in tick k.
    sent_crc: int
    unheard_ticks: int


class TorqueFrame(NamedTuple):
    """To the plant, once per tick. The plant advances when it has one from every board."""

    run_id: int
    incarnation: int
    tick: int
    torque_nm: float
    state: int
    enabled: int
    controlled_rad: float
    epoch: int
    round: int
    urgency: float
    candidate: int
    counter: int
    counted: int
    links: list[Receipt]


class End(NamedTuple):
    run_id: int
    reason: str


class StallReport(NamedTuple):
    run_id: int
    incarnation: int
    tick: int
    sender: int


class EnrolmentRequest(NamedTuple):
    version: int
    rig: str
    joint: str
    incarnation: int
    scenario_digest: bytes
    boot: int
    links_up: int
    former_run: int
    mass_kg: float
    length_m: float
    com_m: float
    inertia_kg_m2: float


class EnrolmentReply(NamedTuple):
    version: int
    verdict: int  # 0: accepted.
    reason: str
    run_id: int
    incarnation: int


KINDS = {Observation: 1, LinkFrame: 2, TorqueFrame: 3, End: 4, StallReport: 5}
Incoming = TypeVar("Incoming", Observation, LinkFrame, End)


def pack(array: Sequence[object]) -> bytes:
    """Return an array in msgpack, followed by its CRC-32."""
    data: bytes = msgpack.packb(array)
    return data + zlib.crc32(data).to_bytes(4, "little")


def unpack(payload: bytes) -> Any:
    """Invert `pack`. Raises ValueError."""
    if not 5 <= len(payload) <= 256 or zlib.crc32(payload[:-4]) != crc_of(payload):
        raise ValueError("wrong size or CRC")
    return msgpack.unpackb(payload[:-4])


def crc_of(payload: bytes) -> int:
    return int.from_bytes(payload[-4:], "little")


def encode(frame: LinkFrame | TorqueFrame | StallReport) -> bytes:
    return pack([VERSION, KINDS[type(frame)], frame])


def decode(kind: type[Incoming], payload: bytes) -> Incoming | None:
    """Return a frame without its optional fields, or None: a bad frame never stops a board."""
    with suppress(ValueError, TypeError, KeyError):
        version, number, fields = unpack(payload)
        if (version, number) == (VERSION, KINDS[kind]):
            return kind(*fields[: len(kind._fields)])
    return None


# The link from the knee (sections 4, 5 and 11)


class Faults(NamedTuple):
    loss: float
    burst_start: float
    burst_end: float
    burst_loss: float
    delay_ticks: float
    jitter_ticks: float
    duplicate: float
    reorder: float
    corrupt: float
    cut: float


Purpose = IntEnum(
    "Purpose", "BURST LOSS BURST_LOSS CORRUPT JITTER REORDER DUPLICATE DUPLICATE_JITTER", start=0
)


def draw(*context: int) -> int:
    """Hash integers to 64 random bits, with one step of SplitMix64 for each."""
    x = 0
    for number in context:
        x = ((x ^ number) + 0x9E3779B97F4A7C15) % 2**64
        x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9 % 2**64
        x = (x ^ x >> 27) * 0x94D049BB133111EB % 2**64
        x ^= x >> 31
    return x


class FaultModel:
    """The scenario's faults of a link.

    Zenoh delivers every frame, and the receiver loses or delays it. Each random number is a hash
    of seed, link and tick, so a run with faults is the same on any network.
    """

    def __init__(self, config: Config, faults: Faults) -> None:
        self.faults = faults
        self.draw = partial(draw, config.seed, config.neighbour_boards[0], config.board)
        self.in_burst = False

    def delays(self, tick: int) -> list[int]:
        """Return the delay of each copy of the frame sent in `tick`. A lost frame has no copies."""
        faults = self.faults

        def happens(probability: float, purpose: Purpose) -> bool:
            return probability > 0 and (self.draw(tick, purpose) >> 11) / 2**53 < probability

        def delay(purpose: Purpose) -> int:
            return int(faults.delay_ticks) + self.draw(tick, purpose) % int(faults.jitter_ticks + 1)

        if happens(faults.burst_end if self.in_burst else faults.burst_start, Purpose.BURST):
            self.in_burst = not self.in_burst
        if (
            faults.cut
            or happens(faults.loss, Purpose.LOSS)
            or (self.in_burst and happens(faults.burst_loss, Purpose.BURST_LOSS))
            or happens(faults.corrupt, Purpose.CORRUPT)  # It would fail the CRC.
        ):
            return []
        delays = [delay(Purpose.JITTER) + happens(faults.reorder, Purpose.REORDER)]
        if happens(faults.duplicate, Purpose.DUPLICATE):
            delays.append(delay(Purpose.DUPLICATE_JITTER))
        return delays


class Link:
    """The knee's frames. One sent in tick k is consumed in k + 1, however early it arrives."""

    def __init__(self, config: Config) -> None:
        self.boards = config.boards
        self.model = FaultModel(config, Faults(*config.link_faults))
        self.arrived: dict[tuple[int, int, int], LinkFrame] = {}  # By tick, incarnation and run.
        self.due: defaultdict[int, list[LinkFrame]] = defaultdict(list)  # By tick of consumption.
        self.incarnation = 0
        self.tick = self.heard_tick = NO_TICK
        self.heard_mask = self.unheard_ticks = 0

    def receive(self, frame: LinkFrame) -> None:
        """Buffer a frame, unless it is invalid or its tick has passed."""
        if not self.is_in_range(frame) or frame.tick < self.tick:
            return
        self.arrived[frame.tick, frame.incarnation, frame.run_id] = frame
        if len(self.arrived) > 4:
            # Before this board's first tick, the knee may be running ahead without it.
            del self.arrived[min(self.arrived) if self.tick == NO_TICK else max(self.arrived)]

    def is_in_range(self, frame: LinkFrame) -> bool:
        if not all(isinstance(value, int | float) for value in frame):
            return False
        return 0 <= frame.urgency <= MAGNITUDE_MAX and 0 <= frame.candidate < self.boards

    def is_waiting(self, run_id: int, tick: int, knee: Neighbour) -> bool:
        """Return whether `tick` needs a frame that has not arrived. There is no timeout."""
        is_due = knee.incarnation != 0 and knee.waits == 1 and knee.completed_tick == tick - 1
        return is_due and (tick - 1, knee.incarnation, run_id) not in self.arrived

    def consume(self, run_id: int, tick: int, knee: Neighbour) -> list[LinkFrame]:
        """Return the frames that get through in `tick`, and note them for the receipt."""
        if knee.incarnation not in (0, self.incarnation):  # Its predecessor's frames are void.
            self.incarnation, self.model.in_burst = knee.incarnation, False
            self.due.clear()
        sent = self.arrived.get((tick - 1, knee.incarnation, run_id))
        if sent is not None and sent.tick <= knee.completed_tick:
            for delay in self.model.delays(sent.tick) if sent.tick >= 0 else [0]:
                self.due[tick + delay].append(sent)
        self.arrived = {key: frame for key, frame in self.arrived.items() if frame.tick == tick}
        self.tick, self.heard_mask = tick, 0

        frames = self.due.pop(tick, [])
        for frame in frames:
            self.heard_mask |= 1 << (tick - 1 - frame.tick)
            if frame.tick > self.heard_tick:
                self.heard_tick = frame.tick
                self.unheard_ticks = min(max(frame.tick - 1 - frame.heard_tick, 0), 255)
        return frames


# The election (section 6)


class Candidate(NamedTuple):
    """Compared field by field, so equal urgencies still have one maximum."""

    urgency: float
    board: int


class MaxConsensus:
    """In each epoch, the board with the largest error is enabled, and the others hold still.

    Every board sends the largest candidate that it knows. A maximum does not depend on order or
    repetition, so loss and delay can only postpone agreement.
    """

    def __init__(self, config: Config) -> None:
        self.config = config
        self.epoch, self.round = NO_EPOCH, config.rounds if config.period_ticks else 0
        self.best = self.own = Candidate(0.0, config.board)
        self.is_complete, self.incomplete_epochs = True, 0
        self.enabled = True  # The paper's y.

    def step(self, tick: int, urgency: float, frames: list[LinkFrame], knee: Neighbour) -> None:
        """Open an epoch, or run its next round. The last round decides."""
        config = self.config
        if tick % config.period_ticks == 0:
            self.epoch, self.round, self.is_complete = tick // config.period_ticks, 0, True
            self.best = self.own = Candidate(urgency, config.board)
        elif self.round < config.rounds:
            self.round += 1
            votes = [Candidate(f.urgency, f.candidate) for f in frames if f.epoch == self.epoch]
            self.best = max([self.best, *votes])
            if knee.incarnation and not votes:
                self.is_complete = False
            if self.round == config.rounds:
                self.decide()

    def decide(self) -> None:
        if not self.is_complete:  # A larger candidate may have been lost.
            self.incomplete_epochs += 1
        if self.is_complete or not self.config.keeps_last:
            self.enabled = self.best == self.own


# The trunk's state, from which the boards below reconstruct the body (section 7)


class Segment(NamedTuple):
    mass_kg: float
    length_m: float
    com_m: float
    inertia_kg_m2: float


class Mass(NamedTuple):
    """The mass that the joint supports, and the motion of its centre relative to the joint."""

    mass_kg: float
    com_x_m: float
    com_y_m: float
    com_x_m_s: float
    com_y_m_s: float


class Dynamics(NamedTuple):
    """The joint's acceleration and load, from which the boards below estimate disturbances."""

    lower_link_rad_s2: float = 0.0
    joint_x_m_s2: float = 0.0
    joint_y_m_s2: float = 0.0
    force_x_n: float = 0.0
    force_y_n: float = 0.0
    moment_nm: float = 0.0


def supported_mass(trunk: Segment, now: Readings) -> Mass:
    """Return the trunk as a point mass. A lower joint would add the mass reported from above."""
    sine, cosine, above = sin(now.imu_rad), cos(now.imu_rad), 0.0
    axis = sine, cosine, cosine * now.imu_rad_s, -sine * now.imu_rad_s
    moments = (trunk.mass_kg * trunk.com_m * component + above for component in axis)
    return Mass(trunk.mass_kg, *(moment / trunk.mass_kg for moment in moments))


def dynamics(config: Config, trunk: Segment, now: Readings, before: Readings) -> Dynamics | None:
    """Apply Newton-Euler to the trunk, from the top down. None: too large for a link frame."""
    sine, cosine, rate_squared = sin(now.imu_rad), cos(now.imu_rad), now.imu_rad_s * now.imu_rad_s
    trunk_rad_s2 = (now.imu_rad_s - before.imu_rad_s) / config.tick_s
    joint_rad_s2 = (now.joint_rad_s - before.joint_rad_s) / config.tick_s

    above_imu_m = trunk.length_m - config.imu_height_m
    top_across_m_s2 = now.imu_across_m_s2 + above_imu_m * trunk_rad_s2
    top_along_m_s2 = now.imu_along_m_s2 - above_imu_m * rate_squared
    top_x_m_s2 = top_across_m_s2 * cosine + top_along_m_s2 * sine
    top_y_m_s2 = top_along_m_s2 * cosine - top_across_m_s2 * sine - GRAVITY_M_S2

    # The acceleration of a point on the trunk relative to the joint, per metre of distance.
    x_per_m = trunk_rad_s2 * cosine - rate_squared * sine
    y_per_m = -(trunk_rad_s2 * sine + rate_squared * cosine)
    x_m_s2, y_m_s2 = top_x_m_s2 - trunk.length_m * x_per_m, top_y_m_s2 - trunk.length_m * y_per_m
    x_n = trunk.mass_kg * (x_m_s2 + trunk.com_m * x_per_m)
    y_n = trunk.mass_kg * (y_m_s2 + trunk.com_m * y_per_m + GRAVITY_M_S2)
    moment_nm = trunk.inertia_kg_m2 * trunk_rad_s2 + trunk.com_m * (x_n * cosine - y_n * sine)
    result = Dynamics(trunk_rad_s2 - joint_rad_s2, x_m_s2, y_m_s2, x_n, y_n, moment_nm)
    return result if sum(map(abs, result)) <= MAGNITUDE_MAX else None


# The control law (section 8)


class Sample(NamedTuple):
    """The servo's input."""

    trunk_rad: float  # The controlled variable, the paper's alpha.
    trunk_rad_s: float
    sway_rad: float  # Of the supported centre of mass, from the vertical.


class Servo:
    """The DEC law: gravity compensation and a PID servo."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.reference_rad = config.reference_rad
        self.held_rad: float | None = None
        self.integral_rad_s = 0.0

    def torque_nm(self, sample: Sample, *, enabled: bool) -> float:
        """Move to the reference while enabled. Otherwise hold the angle at which that ended."""
        if enabled:
            self.held_rad = None
        elif self.held_rad is None:
            self.held_rad = sample.trunk_rad
        goal_rad = self.reference_rad if self.held_rad is None else self.held_rad

        gains, error_rad = self.config, sample.trunk_rad - goal_rad
        integral_rad_s = self.integral_rad_s + error_rad * gains.tick_s
        pid_nm = (
            gains.kp_nm_rad * error_rad
            + gains.kd_nm_s_rad * sample.trunk_rad_s
            + gains.ki_nm_rad_s * integral_rad_s
        )
        wanted_nm = -(gains.gravity_nm_rad * sample.sway_rad + gains.g_servo * pid_nm)
        torque_nm = max(-gains.torque_limit_nm, min(gains.torque_limit_nm, wanted_nm))
        winds_up = torque_nm != wanted_nm and error_rad * wanted_nm < 0
        if not winds_up:
            self.integral_rad_s = integral_rad_s
        return torque_nm


# A tick (section 5)


class Hip:
    """All state of the board. Its output depends only on its input frames."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.trunk = Segment(config.mass_kg, config.length_m, config.com_m, config.inertia_kg_m2)
        self.link, self.election, self.servo = Link(config), MaxConsensus(config), Servo(config)
        self.delay_line: deque[Sample] = deque(maxlen=config.lumped_delay_ticks + 1)
        self.previous: Readings | None = None

    def step(self, observation: Observation) -> tuple[bytes, bytes]:
        """Run one tick, and return the frames for the knee and for the plant."""
        config, election, tick = self.config, self.election, observation.tick
        now, knee = Readings(*observation.readings), Neighbour(*observation.neighbours[0])
        check_readings(now, self.previous or now, config.tick_s)
        if observation.command:
            self.apply(observation.command)
        frames = self.link.consume(observation.run_id, tick, knee)
        mass = supported_mass(self.trunk, now)
        sway_rad = atan2(mass.com_x_m, mass.com_y_m)
        self.delay_line.append(Sample(now.imu_rad, now.imu_rad_s, sway_rad))

        # The delay line fills during the warm-up, before tick 0, or else after a hot-plug.
        sample, torque_nm = None, 0.0
        if tick >= 0 and len(self.delay_line) > config.lumped_delay_ticks:
            sample = self.delay_line[0]
            if config.period_ticks:
                election.step(tick, abs(sample.trunk_rad - self.servo.reference_rad), frames, knee)
            torque_nm = self.servo.torque_nm(sample, enabled=election.enabled)
        elif tick >= 0 and config.period_ticks:
            election.enabled = False  # Another board may be moving, so wait for an election.

        to_knee = encode(self.link_frame(observation, now, mass))
        self.previous = now
        return to_knee, encode(self.torque_frame(observation, sample, torque_nm, crc_of(to_knee)))

    def link_frame(self, observation: Observation, now: Readings, mass: Mass) -> LinkFrame:
        felt = self.previous and dynamics(self.config, self.trunk, now, self.previous)
        return LinkFrame(
            run_id=observation.run_id,
            incarnation=observation.incarnation,
            tick=observation.tick,
            heard_tick=self.link.heard_tick,
            epoch=self.election.epoch,
            round=self.election.round,
            urgency=self.election.best.urgency,
            candidate=self.election.best.board,
            sample_tick=observation.tick,
            felt=int(felt is not None),
            lower_link_rad=now.imu_rad - now.joint_rad,  # The knee has no IMU of its own.
            lower_link_rad_s=now.imu_rad_s - now.joint_rad_s,
            **mass._asdict(),
            **(felt or Dynamics())._asdict(),
        )

    def torque_frame(
        self, observation: Observation, sample: Sample | None, torque_nm: float, sent_crc: int
    ) -> TorqueFrame:
        election, counter = self.election, observation.tick % COUNTERS
        return TorqueFrame(
            run_id=observation.run_id,
            incarnation=observation.incarnation,
            tick=observation.tick,
            torque_nm=torque_nm,
            state=SYNCING if sample is None else RUNNING,
            enabled=int(election.enabled),
            controlled_rad=0.0 if sample is None else sample.trunk_rad,
            epoch=election.epoch,
            round=election.round,
            urgency=election.best.urgency,
            candidate=election.best.board,
            counter=counter,
            counted=election.incomplete_epochs if counter == INCOMPLETE_EPOCHS else 0,
            links=[Receipt(self.link.heard_mask, sent_crc, self.link.unheard_ticks)],
        )

    def apply(self, command: bytes) -> None:
        """Apply a command from the plant: new link faults, a new reference or a new segment."""
        match msgpack.unpackb(command):
            case [1, sender, faults] if sender in (-1, *self.config.neighbour_boards):
                self.link.model = FaultModel(self.config, Faults(*faults))
            case [2, reference_rad]:
                self.servo.reference_rad = reference_rad
            case [3, *segment]:
                self.trunk = Segment(*segment)


def check_readings(now: Readings, before: Readings, tick_s: float) -> None:
    """Exit if a sensor reports an impossible motion. Section 4 has checks that find more."""
    rates_rad_s = {
        "encoder": (now.joint_rad_s, (now.joint_rad - before.joint_rad) / tick_s),
        "IMU": (now.imu_rad_s, (now.imu_rad - before.imu_rad) / tick_s),
    }
    for sensor, rates in rates_rad_s.items():
        if not all(abs(rate) <= RATE_RAD_S_MAX for rate in rates):  # NaN fails this too.
            sys.exit(f"the {sensor} has failed, and this program has no safe state")


# The process (sections 2, 5, 9 and 10)


class Node:
    """A `Hip` on the network. Zenoh's threads only queue messages, and `run` handles them."""

    def __init__(self, config: Config, session: zenoh.Session) -> None:
        self.config, self.session = config, session
        self.inbox: SimpleQueue[Callable[[], None]] = SimpleQueue()
        self.boot = secrets.randbits(63)  # Distinguishes this process from another hip.
        self.reset()

        rig, hip, knee = f"dec/v{VERSION}/{config.rig}", config.joint, config.neighbours[0]
        for key, handler in {
            f"{rig}/plant/{hip}/observation": self.on_observation,
            f"{rig}/{knee}/link/{hip}": self.on_link_frame,
            f"{rig}/plant/@end": self.on_end,
            f"{rig}/plant/{hip}/@unplug": self.on_end,
        }.items():
            session.declare_subscriber(key, self.queued(handler))
        publisher = partial(
            session.declare_publisher,
            congestion_control=zenoh.CongestionControl.BLOCK,
            express=True,
        )
        self.to_knee = publisher(f"{rig}/{hip}/link/{knee}")
        self.to_plant = publisher(f"{rig}/{hip}/torque")
        self.stalls = publisher(f"{rig}/{hip}/@stalled")
        self.to_knee.declare_matching_listener(self.queued(self.on_link_change))
        # Plant and board each notice the other's death when its liveliness token disappears.
        tokens = session.liveliness()
        tokens.declare_subscriber(f"{rig}/plant/@alive", self.queued(self.on_token), history=True)
        self.token = tokens.declare_token(f"{rig}/{hip}/@alive/{self.boot:016x}")

    def reset(self) -> None:
        """Discard all state. A board that is plugged in again starts like a new one."""
        self.hip = Hip(self.config)
        self.run_id = self.incarnation = 0  # From the plant's enrolment reply.
        self.early: zenoh.Sample | None = None  # An observation that overtook that reply.
        self.pending: Observation | None = None  # The observation of the open tick.
        self.answered_tick = self.stalled_tick = NO_TICK
        self.sent: deque[tuple[bytes, bytes]] = deque(maxlen=2)

    def queued(self, handler: Callable[[Any], None]) -> "zenoh.handlers.Callback[Any]":
        return zenoh.handlers.Callback(
            lambda message: self.inbox.put(partial(handler, message)), indirect=False
        )

    def run(self) -> None:
        """Handle messages until one of them ends the process."""
        while True:
            try:
                handle = self.inbox.get(timeout=0.1)
            except Empty:
                handle = self.on_silence
            handle()
            self.step_if_ready()

    def step_if_ready(self) -> None:
        if (observation := self.pending) is None:
            return
        knee = Neighbour(*observation.neighbours[0])
        if not self.hip.link.is_waiting(self.run_id, observation.tick, knee):
            to_knee, to_plant = self.hip.step(observation)
            self.to_knee.put(to_knee)  # First, because the torque can start the next tick.
            self.to_plant.put(to_plant)
            self.sent.append((to_knee, to_plant))
            self.pending, self.answered_tick = None, observation.tick

    def retransmit(self) -> None:
        """Repeat the last torque, and two link frames, because the knee can be one tick behind."""
        for to_knee, _ in self.sent:
            self.to_knee.put(to_knee)
        if self.sent:
            self.to_plant.put(self.sent[-1][1])

    def enrol(self) -> None:
        """Ask for admission, and report whether the link to the knee is up."""
        config = self.config
        request = EnrolmentRequest(
            version=VERSION,
            rig=config.rig,
            joint=config.joint,
            incarnation=self.incarnation,
            scenario_digest=bytes.fromhex(config.scenario_digest),
            boot=self.boot,
            links_up=int(self.to_knee.matching_status.matching),  # type: ignore[attr-defined]
            former_run=0,
            **self.hip.trunk._asdict(),
        )
        on_reply = self.queued(self.on_reply)
        self.session.get(f"dec/@enrol/{config.joint}", on_reply, payload=pack(request))

    def on_reply(self, reply: zenoh.Reply) -> None:
        if reply.ok is None:
            return
        answer = EnrolmentReply(*unpack(reply.ok.payload.to_bytes())[:5])
        if answer.verdict != 0:
            sys.exit(f"the plant rejected this board: {answer.reason}")
        self.run_id, self.incarnation = answer.run_id, answer.incarnation
        if (early := self.early) is not None:
            self.early = None
            self.on_observation(early)

    def on_observation(self, sample: zenoh.Sample) -> None:
        if self.incarnation == 0:
            self.early = sample
            return
        observation = decode(Observation, sample.payload.to_bytes())
        if observation is None or observation.run_id != self.run_id:
            return
        if observation.incarnation == 0:  # The plant has evicted this board; it enrols again.
            self.reset()
        elif observation.incarnation > self.incarnation:
            sys.exit("another board has taken over the joint")
        elif observation.incarnation == self.incarnation:
            if observation.tick == self.answered_tick:
                self.retransmit()
            elif self.answered_tick in (NO_TICK, observation.tick - 1):
                self.pending = observation

    def on_link_frame(self, sample: zenoh.Sample) -> None:
        if frame := decode(LinkFrame, sample.payload.to_bytes()):
            self.hip.link.receive(frame)

    def on_link_change(self, _status: zenoh.MatchingStatus) -> None:
        """The knee has connected or disconnected, and may have missed frames."""
        self.enrol()
        self.retransmit()

    def on_silence(self) -> None:
        """Enrol until the first observation arrives. Later, report an overdue frame, once."""
        if self.pending is not None and self.pending.tick != self.stalled_tick:
            self.stalled_tick, knee = self.pending.tick, self.config.neighbour_boards[0]
            report = StallReport(self.run_id, self.incarnation, self.stalled_tick, knee)
            self.stalls.put(encode(report))
        elif self.answered_tick == NO_TICK:
            self.enrol()

    def on_end(self, sample: zenoh.Sample) -> None:
        end = decode(End, sample.payload.to_bytes())
        if end is not None and end.run_id == self.run_id:
            sys.exit()

    def on_token(self, sample: zenoh.Sample) -> None:
        if sample.kind == zenoh.SampleKind.DELETE:
            sys.exit("the plant is gone")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(f"usage: python {sys.argv[0]} BOARD.json")
    try:
        config = read_config(Path(sys.argv[1]))
        session = zenoh.open(zenoh.Config.from_file(config.session))
    except (OSError, ValueError, KeyError, zenoh.ZError) as error:
        sys.exit(f"cannot start from the board configuration {sys.argv[1]}: {error}")
    with session, suppress(KeyboardInterrupt):
        Node(config, session).run()


if __name__ == "__main__":
    main()
