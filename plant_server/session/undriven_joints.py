"""Tracks the joints that no board drives, and sets them limp, braked or passive (S17)."""

from plant_server.body.interface import SimulatedBody
from plant_server.session.config import PlantConfig
from plant_server.session.record import UndrivenJoint
from plant_server.session.roster import Roster
from protocol.robot.events import EnergyLoss
from protocol.robot.hardware import UnattendedJoint
from protocol.robot.states import State
from protocol.wire.frames import TorqueFrame

NOT_READY_STATES = (State.SYNCING, State.FAULT)
"""A board does not take over an undriven joint while it is in one of these states."""


class UndrivenJoints:
    """The undriven joints of one body."""

    def __init__(self, config: PlantConfig, body: SimulatedBody) -> None:
        self.config = config
        self.body = body
        self.undriven_since: dict[int, int] = {}
        """The tick since which each of these joints has been undriven."""
        self._empty: set[int] = set()

    def vacate(self, socket: int) -> None:
        """Lock an empty socket in line with its parent segment."""
        self._empty.add(socket)
        self.undriven_since[socket] = 0
        self.body.lock_straight(socket)

    def occupy(self, socket: int, tick: int) -> None:
        """Note a new module. Its joint stays locked until its board drives it."""
        self._empty.remove(socket)
        self.undriven_since[socket] = tick

    def drive(self, board: int) -> None:
        """Let a joint's board drive it."""
        self.undriven_since.pop(board, None)
        self.body.release(board)

    def drive_if_ready(self, board: int, frame: TorqueFrame | None) -> None:
        """Let a board drive its joint once its torque frame shows that it is ready."""
        if frame is not None and frame.state not in NOT_READY_STATES:
            self.drive(board)

    def leave(self, board: int, tick: int) -> EnergyLoss | None:
        """Put a joint into its unattended mode; return the energy loss if it is braked."""
        self.undriven_since.setdefault(board, tick)
        match self.config.unattended[board]:
            case UnattendedJoint(how="braked"):
                return EnergyLoss(board, self.body.brake(board))
            case UnattendedJoint(
                how="passive", stiffness_nm_rad=stiffness, damping_nm_s_rad=damping
            ):
                self.body.make_passive(board, stiffness, damping)
            case _:
                self.body.release(board)
        return None

    def undriven(self, roster: Roster) -> tuple[UndrivenJoint, ...]:
        """Return the undriven joints, except empty sockets."""
        config = self.config
        return tuple(
            UndrivenJoint(config.joints[i], since_tick, config.unattended[i].how, roster.present(i))
            for i, since_tick in sorted(self.undriven_since.items())
            if i not in self._empty
        )
