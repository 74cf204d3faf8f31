"""The parts that read an observation at the start of a tick, before any frame is consumed."""

from collections.abc import Sequence
from typing import Protocol

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.control.estimators import TiltEstimate
from module_agent.firmware.links.link_receiver import LinkEnd
from module_agent.firmware.sensing.body_view import AngleAndRate, BodyView, MeasuredAngles
from module_agent.firmware.sensing.readings import Sensing
from protocol.wire.frames import Observation


class Sensor(Protocol):
    """A part that reads each tick's observation."""

    def sense(self, tick: int, observation: Observation, /) -> None:
        """Read the latest observation in a local tick."""
        ...


class JointSensors:
    """The encoder and the IMU. Their readings enter the view while they are usable."""

    def __init__(self, sensing: Sensing | TiltedSupport, view: BodyView) -> None:
        self._sensing, self._view = sensing, view

    def sense(self, _tick: int, observation: Observation) -> None:
        """Check the readings, and store them under the tick in which they were sampled."""
        measured = self._sensing.read(observation)
        if self._sensing.safe:
            self._view.add_measurement(observation.tick, measured)


class TiltedSupport:
    """`Sensing` for a bottom board that estimates the foot's tilt instead of assuming none."""

    def __init__(self, sensing: Sensing, tilt: TiltEstimate) -> None:
        self._sensing, self._tilt = sensing, tilt

    @property
    def safe(self) -> bool:
        """Whether the readings are usable."""
        return self._sensing.safe

    def read(self, observation: Observation) -> MeasuredAngles:
        """Return the checked readings with the latest estimate of the tilt."""
        tilt = self._tilt.now
        return self._sensing.read(observation)._replace(support=AngleAndRate(tilt.rad, tilt.rad_s))


class SocketSensor:
    """The sockets on the board's segment. The view does not wait for the data of an empty one."""

    def __init__(self, config: BoardConfig, receivers: Sequence[LinkEnd], view: BodyView) -> None:
        self._receivers, self._view = receivers, view
        self._branches = {
            config.neighbours.index(socket): config.standing.index(socket)
            for socket in config.sockets
        }
        """The view's branch behind the link of each socket."""
        view.empty_branches.update(self._branches.values())

    def sense(self, _tick: int, observation: Observation) -> None:
        """Mark the sockets without a board as empty, until a module sends its first sample."""
        for link, branch in self._branches.items():
            if not self._receivers[link].is_present(observation.neighbours[link]):
                self._view.empty_branches.add(branch)
