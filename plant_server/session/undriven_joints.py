"""Tracks the joints that no board drives, and sets them limp, braked or passive (S17).

A jammed joint is locked in every mode. When the jam ends, the mode that is then current applies.
"""

from collections.abc import Iterator, Sequence

from plant_server.body.interface import SimulatedBody
from plant_server.session.config import PlantConfig
from plant_server.session.record import UndrivenJoint
from plant_server.session.roster import Roster
from protocol.robot.events import EnergyLoss
from protocol.robot.hardware import UnattendedJoint
from protocol.robot.states import DRIVING, State
from protocol.wire.frames import TorqueFrame

NOT_READY_STATES = (State.SYNCING, State.FAULT)
"""A board does not take over an undriven joint while it is in one of these states."""
SHUT_DOWN_STATES = (State.SAFE, State.FAULT)
"""In fail-operational mode, a board gives up its joint while it is in one of these states."""


def undriven_states(*, fail_operational: bool) -> tuple[int, ...]:
    """Return the recorded states in which a joint is in its unattended mode; 0 is no board."""
    return 0, State.SYNCING, *(SHUT_DOWN_STATES if fail_operational else ())


class UndrivenJoints:
    """The undriven joints of one body."""

    def __init__(self, config: PlantConfig, body: SimulatedBody) -> None:
        self.config = config
        self.body = body
        self.undriven_since: dict[int, int] = {}
        """The tick since which each of these joints has been undriven."""
        self._empty: set[int] = set()
        self._locked_sockets: set[int] = set()
        """Sockets that are empty, or whose module has had no board yet."""
        self._jammed: set[int] = set()

    def vacate(self, socket: int) -> None:
        """Lock an empty socket in line with its parent segment."""
        self._empty.add(socket)
        self._locked_sockets.add(socket)
        self._jammed.discard(socket)
        self.undriven_since[socket] = 0
        self.body.lock_straight(socket)

    def occupy(self, socket: int, tick: int) -> None:
        """Note a new module. Its joint stays locked until its board drives it."""
        self._empty.remove(socket)
        self.undriven_since[socket] = tick

    def drive(self, board: int) -> None:
        """Let a joint's board drive it."""
        self.undriven_since.pop(board, None)
        self._locked_sockets.discard(board)
        if board not in self._jammed:
            self.body.release(board)

    def set_jammed(self, joints: set[int]) -> list[EnergyLoss]:
        """Lock exactly these joints by a fault; return the energy that each new jam dissipates."""
        ended, started = self._jammed - joints, joints - self._jammed
        self._jammed = set(joints)
        for joint in sorted(ended - self._locked_sockets):
            if joint in self.undriven_since:
                self._set_unattended(joint)
            else:
                self.body.release(joint)
        return [EnergyLoss(joint, self.body.brake(joint)) for joint in sorted(started)]

    def drive_if_ready(self, board: int, frame: TorqueFrame | None) -> None:
        """Let a board drive its joint once its torque frame shows that it is ready."""
        if frame is not None and frame.state not in NOT_READY_STATES:
            self.drive(board)

    def follow_states(
        self, frames: Sequence[TorqueFrame | None], answers: Sequence[bytes], tick: int
    ) -> Iterator[EnergyLoss]:
        """Fail-operational: take joints from the boards that have shut down, and hand them back.

        Only the frames in `answers` count. An expired one is not recorded, so replay lacks it.
        """
        for board, frame in enumerate(frames):
            if frame is None or not answers[board]:
                continue
            if frame.state in SHUT_DOWN_STATES:
                if loss := self.leave(board, tick):
                    yield loss
            elif board in self.undriven_since and frame.state in DRIVING:
                self.drive(board)

    def mode_change_states(self, board: int) -> Sequence[State]:
        """Return the reported states on which `drive_if_ready` or `follow_states` would act."""
        undriven = board in self.undriven_since
        if self.config.failsafe.operational:
            return DRIVING if undriven else SHUT_DOWN_STATES
        return [state for state in State if state not in NOT_READY_STATES] if undriven else ()

    def leave(self, board: int, tick: int) -> EnergyLoss | None:
        """Put a joint into its unattended mode; return the energy loss if it is braked."""
        if self.config.failsafe.operational and board in self.undriven_since:
            return None  # A passive joint keeps its rest angle.
        self.undriven_since.setdefault(board, tick)
        self._locked_sockets.discard(board)
        return None if board in self._jammed else self._set_unattended(board)

    def _set_unattended(self, board: int) -> EnergyLoss | None:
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
