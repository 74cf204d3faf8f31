"""One joint with its own law, body, motor, delay and friction. All other joints are locked.

1. Sensors and links are ideal, so that two parts of a run differ only by the law.
2. The joint's load is balanced above it, and the joint is bent, away from a soft limit at 0.
3. All sizes follow from the body and the motor, and none from a law.
4. The locks enlarge the inertia that the law was tuned for, so a damper calms the joint. It also
   hides a lack of damping, which the tests on the free robot find.
"""

from cmath import phase
from collections.abc import Iterator
from math import copysign, degrees, inf, remainder, sqrt

from decmesh.generated_tests.control.robot import Robot
from decmesh.generated_tests.control.steps import rounded
from decmesh.generated_tests.plan import BASE, GeneratedFile, Settings
from decmesh.generated_tests.subject import with_fixed_foot
from decmesh.metrics.posture.carried_load import carried_load
from decmesh.scenario.chain.timing import written_out
from decmesh.scenario.schema.units import Table
from decmesh.verdict.records.allow_lists import OF_BENCH

BEND_DEG, STEP_DEG_MAX, HALF_TURN_DEG = 6.0, 3.0, 180.0
LEAN_DEG = {"body-sway": 4.0, "joint-angle": 15.0, "link-orientation": 20.0}
DAMPER = 0.8
"""Times the square root of the inertia times m g h."""
KNOCK_RAD_S, KNOCK_S = 0.8, 0.05
FORCE_MAX_N = 9000.0
"""A push event takes at most 10,000 N."""
REBOOT_S = 0.05
NO_STOPS = {"low_deg": -360, "high_deg": 360}
LONG_SOLE = {"ahead_m": 2.0, "behind_m": 2.0}
SENSOR_DESIGN = "joint_rate", "joint_rate_filter_ms", "imu_height_m"
"""The keys of the sensors that are no errors."""
IDEAL_CLOCK: Table = {"skew_ppm": 0, "jitter_ms": 0, "start_up_jitter_ms": 0, "overrun_at_s": []}


class Fixture:
    """The posture and the sizes of one joint's tests."""

    def __init__(self, robot: Robot, joint: str) -> None:
        self.robot, self.joint, self.board = robot, joint, robot.boards[joint]
        self.parent, self.tick_s = robot.parent(joint), robot.scenario.run.tick_s
        self.segment = robot.scenario.link_names[robot.scenario.joints.index(joint)]
        self.carried = self._carried(joint)
        self.neighbour = self.parent or next(iter(self.carried[1:]), None)
        """The joint below, or else one above; None on a robot with one board."""
        self.boot_s = REBOOT_S + self.board.clock.start_up_ticks * self.tick_s
        self.pose_deg: dict[str | None, float] = {None: 0.0}
        """The orientation of each segment."""
        upright_deg = self._balance_load()
        self.side, room_deg = self._bend(upright_deg)
        self.reference_deg = {
            "joint-angle": self.angle_deg(joint),
            "link-orientation": self.pose_deg[joint],
            "body-sway": upright_deg,
        }[self.board.controls]

        limit_nm, friction_nm = self._usable_nm(), self.board.friction_nm
        self.push_nm = min(0.05 * self.mgh_nm + 2 * friction_nm, 0.15 * limit_nm)
        self.step_deg = min(degrees(self.push_nm / self.mgh_nm), STEP_DEG_MAX)
        """The lean whose load equals a push."""
        most_deg = LEAN_DEG[self.board.controls if self.parent else "body-sway"]
        lean_deg = min(degrees(0.25 * limit_nm / self.mgh_nm), most_deg, 0.6 * room_deg)
        self.lean_deg = self.side * lean_deg
        """A large move, after which the joint carries a load."""
        most_nm = min(2 * limit_nm, FORCE_MAX_N * self.board.link.com_m)
        self.knock_nm = min(KNOCK_RAD_S * self.inertia_kg_m2 / KNOCK_S, most_nm)
        self.sticks_deg = degrees(2 * friction_nm / self.mgh_nm)
        self.slack_nm = 0.2 * self.push_nm + 2 * friction_nm
        self.slack_deg = 0.1 * self.step_deg + self.sticks_deg

    def angle_deg(self, joint: str) -> float:
        """Return the angle of a joint in the posture."""
        return self.pose_deg[joint] - self.pose_deg[self.robot.parent(joint)]

    def cables(self) -> list[str]:
        """Return the links to the boards below and above."""
        pairs = ((self.robot.parent(name), name) for name in self.robot.boards)
        return [f"{low}-{high}" for low, high in pairs if low and self.joint in (low, high)]

    def directions(self, size_deg: float) -> list[int]:
        """Return the signs with which a reference can be that far from the posture."""
        wraps = self.board.controls == "body-sway"
        return [s for s in (1, -1) if wraps or s * self.reference_deg + size_deg <= HALF_TURN_DEG]

    def start(self, turn_deg: float) -> Table:
        """Return the keys that start the joint at rest, turned from its posture."""
        keys = {
            f"board.{j}.initial_deg": wrapped(self.pose_deg[j] + turn_deg) for j in self.carried
        }
        return keys | {f"board.{self.joint}.reference_deg": wrapped(self.reference_deg + turn_deg)}

    def base(self, *, with_code: bool) -> GeneratedFile:
        """Return the base file; without code, as the built-in boards run it."""
        return GeneratedFile(
            f"{BASE}/bench-{self.joint}.toml",
            f"The base of the bench tests of {self.joint}: ideal sensors and links, and a balanced"
            " load.",
            [*self.robot.base(with_code=with_code).settings, *self.settings()],
        )

    def _usable_nm(self) -> float:
        """Return the torque from which sizes derive. An ankle's law may respect its real heel."""
        limit_nm, foot = self.robot.usable_nm(self.joint), self.board.foot
        if self.parent or foot is None:
            return limit_nm
        return min(limit_nm, 2 * self.robot.weight_n * min(foot.ahead_m, foot.behind_m))

    def settings(self, *, is_ideal: bool = True) -> Iterator[Settings]:
        """Yield the settings of the bench."""
        robot, joint = self.robot, self.joint
        allowed = sorted({*robot.allowed, *map(str, OF_BENCH)})
        yield Settings("The requirements replace the warnings on a free body.", {"allow": allowed})
        keys: Table = {"run.fallen_below": 0.01, **with_fixed_foot(robot.written, robot.scenario)}
        keys |= {"socket": []} if robot.scenario.sockets else {}
        keys |= {"board.*.stops": NO_STOPS} if any(b.stops for b in robot.boards.values()) else {}
        keys[f"board.{next(iter(robot.boards))}.foot"] = LONG_SOLE
        yield Settings("Neither the sole nor a stop limits the joint on one side.", keys)
        if is_ideal:
            yield Settings("Sensors, clocks and motors have no errors.", dict(self._ideal_parts()))
        for other in robot.boards:
            keys = {"initial_deg": wrapped(self.pose_deg[other])}
            if other == joint:
                damper = DAMPER * sqrt(self.inertia_kg_m2 * self.mgh_nm)
                damping = rounded(self.board.passive.damping_nm_s_rad + damper, 3)
                keys |= {"reference_deg": wrapped(self.reference_deg)}
                keys |= {"passive.damping_nm_s_rad": damping}
                comment = f"A damper calms {joint}, because the locks enlarge its inertia."
            else:
                keys |= {"controls": "joint-angle", "reference_deg": wrapped(self.angle_deg(other))}
                comment = f"{other} is locked at its reference, so it has no urgency."
            yield Settings(comment, {f"board.{other}.{key}": value for key, value in keys.items()})

    def _ideal_parts(self) -> Iterator[tuple[str, object]]:
        for board in written_out(self.robot.written.tree)["board"]:
            for key in board.get("sensors", {}):
                if key not in SENSOR_DESIGN:
                    yield f"board.*.sensors.{key}", 0
            for key in board.get("clock", {}):
                if key in IDEAL_CLOCK:
                    yield f"board.*.clock.{key}", IDEAL_CLOCK[key]
            if "torque_step_nm" in board.get("actuator", {}):
                yield "board.*.actuator.torque_step_nm", 0

    def _carried(self, joint: str) -> list[str]:
        above = (each for each in self.robot.boards if self.robot.parent(each) == joint)
        return [joint, *(name for each in above for name in self._carried(each))]

    def _balance_load(self) -> float:
        """Turn the load from its references to the vertical, and return its direction.

        Only a body sway wraps around, so the segments of another hanging load stay one step
        short of a half turn.
        """
        pose_deg = self.pose_deg
        for name, board in self.robot.boards.items():
            below_deg = pose_deg[self.robot.parent(name)] * (board.controls == "joint-angle")
            pose_deg[name] = below_deg + degrees(board.reference_rad)
        load = carried_load(self.robot.scenario, self.robot.scenario.joints.index(self.joint))
        self.inertia_kg_m2 = load.inertia_kg_m2 + self.board.link.armature_kg_m2
        self.mgh_nm, is_above = load.mgh_nm, load.moment_kg_m.real > 0
        upright_deg = 0.0 if is_above else copysign(HALF_TURN_DEG, pose_deg[self.joint])
        off_deg = remainder(degrees(phase(load.moment_kg_m)) - upright_deg, 360)
        if upright_deg and self.board.controls != "body-sway":
            furthest_deg = max(abs(pose_deg[name] - off_deg) for name in self.carried)
            off_deg += copysign(max(furthest_deg + STEP_DEG_MAX - HALF_TURN_DEG, 0.0), upright_deg)
        for name in self.carried:
            pose_deg[name] -= off_deg
        return upright_deg

    def _bend(self, upright_deg: float) -> tuple[int, float]:
        """Tilt the segment below. Return the side on which the joint is bent, and the room there.

        That is the side of the further stop or, without stops, of the scenario's start. A hanging
        load can only rise.
        """
        stops, angle_deg = self.board.stops, self.angle_deg(self.joint)
        low_deg = -inf if stops is None or stops.low_rad is None else degrees(stops.low_rad)
        high_deg = inf if stops is None or stops.high_rad is None else degrees(stops.high_rad)
        if upright_deg:
            is_forward = upright_deg < 0
        elif stops or not self.parent:
            is_forward = not stops or high_deg - angle_deg > angle_deg - low_deg
        else:
            start_rad = self.board.initial_rad - self.robot.boards[self.parent].initial_rad
            is_forward = degrees(start_rad) >= angle_deg
        side = 1 if is_forward else -1
        if self.parent:
            margin_deg = min(2 * BEND_DEG, (high_deg - low_deg) / 2)
            bent_deg = angle_deg + side * BEND_DEG
            angle_deg = min(max(bent_deg, low_deg + margin_deg), high_deg - margin_deg)
            self.pose_deg[self.parent] = self.pose_deg[self.joint] - angle_deg
        return side, high_deg - angle_deg if is_forward else angle_deg - low_deg


def wrapped(angle_deg: float) -> float:
    """Return an angle as a scenario can state it."""
    return round(remainder(angle_deg, 360), 3) + 0.0
