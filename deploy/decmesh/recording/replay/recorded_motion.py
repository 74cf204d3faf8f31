"""Replay of a run whose MuJoCo may compute otherwise than the installed one.

Differences in the last bits would grow, so the body is put into the recorded state in every tick.
That state determines all readings but those of the IMU and the torque sensor:

- An MCAP file stores these too. The boards get their exact inputs, and must be bit-identical.
- For a spool, they come from one step of the installed MuJoCo. The boards' numbers must then be
  within `TOLERANCE`, and the checksums of their link frames are not compared.

The motion itself is not verified, unless it needed no correction.
"""

from math import cos, isclose, sin
from typing import Any

lazy import numpy as np

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.mcap import channels, topics
from plant_server.body.foot_state import FootState
from plant_server.body.stance import TrunkState
from plant_server.session.plant import Plant
from plant_server.session.record import Outcome, TickRecord
from protocol.robot.biped import Vector
from protocol.robot.body_changes import Refit
from protocol.robot.events import EnergyLoss, Event, Tipping
from protocol.robot.sensors import Readings, RollReadings
from protocol.wire.frames import Observation, TorqueFrame, decode, encode
lazy from plant_server.body.biped_body import BipedBody
lazy from plant_server.body.free_body import FreeBody
lazy from plant_server.body.mujoco_library import mujoco
lazy from plant_server.body.mujoco_model import ANKLE, SLIP, TILT

TOLERANCE = 1e-6
"""In rad or N m. The solver's own tolerance reaches a torque through the accelerometer."""
_UNRECORDED = [name for name in Readings._fields if name.startswith(("imu_", "joint_torque_"))]
"""The readings that do not follow from the recorded state."""


class RecordedMotion:
    """Keeps the plant of a replay in the recorded state."""

    def __init__(self, plant: Plant) -> None:
        self._plant = plant
        self._stored: dict[tuple[int, int], Any] = {}
        """The previewed observations, by tick and board."""
        self.is_corrected = False
        """Whether the installed MuJoCo has differed from the recording."""
        self.lacks_readings = False
        """Whether a board got readings from the installed MuJoCo."""

    @property
    def is_estimated(self) -> bool:
        """Whether the boards' inputs may differ from those of the run."""
        return self.is_corrected and self.lacks_readings

    def preview(self, chunk: RecordChunk) -> None:
        """Store the observations of a chunk."""
        for board, joint in enumerate(self._plant.config.joints):
            stored = channels.OBSERVATION.decode(chunk.stored.get(topics.observation(joint), []))
            self._stored.update(((message.tick, board), message) for message in stored)

    def follow(self, recorded: TickRecord) -> None:
        """Put the body into the recorded state, after the events that precede the tick."""
        body, config = self._plant.body, self._plant.config
        if _state(body) == _state(recorded):
            return
        self.is_corrected = True
        assert isinstance(body, FreeBody | BipedBody)
        model = body.model
        model.positions[model.joints] = body.angles_rad = list(recorded.angles_rad)
        model.rates[model.joints] = body.rates_rad_s = list(recorded.rates_rad_s)
        if isinstance(body, FreeBody) and recorded.foot:
            _place_foot(body, recorded.foot, config.run.tick_s)
        elif isinstance(body, BipedBody) and recorded.stance and config.body:
            _place_trunk(body, recorded.stance.trunk, config.body.trunk.com_m, config.run.tick_s)
            body.stance = recorded.stance

    def observations(self, payloads: dict[int, bytes]) -> dict[int, bytes]:
        """Return the open tick's observations with the stored readings that the state lacks."""
        return {board: self._restored(board, payload) for board, payload in payloads.items()}

    def _restored(self, board: int, payload: bytes) -> bytes:
        if (stored := self._stored.pop((self._plant.tick, board), None)) is None:
            self.lacks_readings = True
            return payload
        seen = decode(Observation, payload)
        readings = seen.readings._replace(**{name: getattr(stored, name) for name in _UNRECORDED})
        roll = tuple(getattr(stored, name) for name in RollReadings._fields[: len(seen.roll)])
        restored = encode(seen._replace(readings=readings, roll=roll))
        self.is_corrected |= restored != payload
        return restored

    def answer(self, recorded: bytes, replayed: bytes) -> bytes:
        """Return a replayed torque frame without the differences that estimated inputs explain."""
        if recorded == replayed or not (recorded and self.lacks_readings):
            return replayed
        self.is_corrected = True
        expected, actual = decode(TorqueFrame, recorded), decode(TorqueFrame, replayed)
        receipts = zip(expected.links, actual.links, strict=True)
        links = tuple(receipt._replace(sent_crc=stored.sent_crc) for stored, receipt in receipts)
        rounded = TorqueFrame._make(_rounded(expected, actual))._replace(links=links)
        return recorded if rounded == expected else encode(rounded)

    def record(self, recorded: TickRecord, replayed: TickRecord) -> TickRecord:
        """Return a replayed tick with the recorded events that MuJoCo computes."""
        if recorded.events == replayed.events or _caused(recorded) != _caused(replayed):
            return replayed
        self.is_corrected = True
        return replayed._replace(events=recorded.events)

    def differs_at(self, outcome: Outcome) -> bool:
        """Return whether the motion has differed up to and including the final state."""
        self.is_corrected |= _state(self._plant.outcome(0.0, outcome.ending)) != _state(outcome)
        return self.is_corrected


def _state(of: Any) -> tuple[object, ...]:
    return *of.angles_rad, *of.rates_rad_s, of.foot, of.stance


def _caused(record: TickRecord) -> list[Event]:
    return [event for event in record.events if not isinstance(event, EnergyLoss | Refit | Tipping)]


def _rounded(expected: Any, actual: Any) -> Any:
    """Replace each number by the expected one if it is within the tolerance."""
    if isinstance(actual, float):
        is_close = isclose(expected, actual, rel_tol=TOLERANCE, abs_tol=TOLERANCE)
        return expected if is_close else actual
    if type(actual) in (tuple, TorqueFrame) and len(expected) == len(actual):
        return tuple(map(_rounded, expected, actual))
    return actual


def _place_foot(body: FreeBody, foot: FootState, tick_s: float) -> None:
    """Move a free foot. Its velocity is not recorded, so that changes by the same step per tick."""
    positions, tilt_rad = body.model.positions[SLIP:ANKLE], body.model.positions[TILT]
    lift_m = (foot.up_m + foot.slip_m * sin(tilt_rad)) / cos(tilt_rad)
    goal = np.array([foot.slip_m, lift_m, foot.tilt_rad - tilt_rad])
    body.model.rates[SLIP:ANKLE] += (goal - positions) / tick_s
    positions[:] = goal
    body.foot, body.foot_force_n, body.foot_cop_m = foot, foot.force_n, foot.cop_m


def _place_trunk(body: BipedBody, trunk: TrunkState, com_m: Vector, tick_s: float) -> None:
    """Move the trunk, as `_place_foot` does. MuJoCo's position is that of its centre of mass."""
    pose, velocity, _ = body.model.state
    quaternion, offset_m, turn_rad = np.array(trunk[3:7]), np.zeros(3), np.zeros(3)
    mujoco.mju_rotVecQuat(offset_m, np.array(com_m), quaternion)
    mujoco.mju_subQuat(turn_rad, quaternion, pose[3:7])
    position_m = offset_m + trunk[:3]
    velocity[:6] += np.r_[position_m - pose[:3], turn_rad] / tick_s
    pose[:7] = *position_m, *quaternion
    body.model.evaluate()
