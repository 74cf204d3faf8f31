"""Fault injection for motors. The board keeps running and is not notified.

Rule 1: a fault acts from the tick of its command until it expires or is cleared. It belongs to the
        joint, so it outlasts the joint's board. A module takes its faults away with it.
Rule 2: a motor that is off or jammed applies no torque, and restarts from 0. A jammed joint is also
        locked (`UndrivenJoints`).
Rule 3: a weak motor saturates at a share of its torque limit.
Rule 4: a stuck motor repeats the torque that it applied in the tick before the fault. Like any
        motor, it is switched off while its joint is undriven.
"""

from math import inf
from typing import NamedTuple

from protocol.robot.events import MotorFault, MotorFaultKind
from protocol.robot.motor_stack import MotorStack


class ActiveMotorFault(NamedTuple):
    """A motor's fault."""

    kind: MotorFaultKind
    torque_nm: float
    """The reduced limit of a weak motor, or the torque of a stuck one."""
    share: float = 0.0
    """The share of its limit that a weak motor has left."""


class MotorFaults:
    """The faults of all motors. They change only in ticks that `next_change_tick` announces."""

    def __init__(self) -> None:
        self._stack = MotorStack[ActiveMotorFault]()
        self.applying: dict[int, ActiveMotorFault] = {}
        """The fault of each faulty motor, as of the last `update`."""
        self.next_change_tick: float = inf

    def apply_command(
        self, tick: int, command: MotorFault, *, limit_nm: float, applied_nm: float
    ) -> None:
        """Start or clear a fault of a motor with this limit and this latest torque."""
        torque_nm = applied_nm if command.fault == "stuck" else command.share * limit_nm
        self._stack.apply(tick, command, ActiveMotorFault(command.fault, torque_nm, command.share))
        self.next_change_tick = tick

    def remove_motor(self, joint: int) -> None:
        """End the faults of a module that is detached."""
        self._stack.replace_part(joint)
        self.applying.pop(joint, None)

    def update(self, tick: int) -> None:
        """Select the faults that apply in a tick."""
        self.applying = self._stack.applying(tick)
        self.next_change_tick = self._stack.next_end()

    @property
    def jammed(self) -> set[int]:
        """The joints that are locked by a fault."""
        return {joint for joint, fault in self.applying.items() if fault.kind == "jammed"}
