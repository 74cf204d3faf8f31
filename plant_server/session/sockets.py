"""The sockets of a running plant: attaches modules to the body and detaches them.

Momentum rule: a module arrives in line with its parent segment, with its joint locked, and already
moves with that segment. It leaves with the velocity that it has. So no other joint feels an impulse
and no other angle or rate changes. The body gains or loses exactly the module's own momentum and
energy; the energy is recorded in a `Refit` event and counts as work done on the body.
"""

from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING

from plant_server.body.articulated import chain_of
from plant_server.session.socket_rules import SocketPlan
from plant_server.session.undriven_joints import UndrivenJoints
from protocol.robot.body_changes import Refit, segment_values
from protocol.robot.events import Plug, Scheduled
from protocol.robot.hardware import Segment
from protocol.robot.modules import PLACEHOLDER, Attach, Module, ModuleError, ModuleRejection

if TYPE_CHECKING:
    from plant_server.session.plant import Plant


class Sockets:
    """The sockets of one plant. All start empty."""

    def __init__(self, plant: "Plant", undriven_joints: UndrivenJoints) -> None:
        self._plant = plant
        self._undriven_joints = undriven_joints
        self.boards = plant.config.structure.sockets
        self.modules: dict[int, Module] = {}
        """The attached modules by socket, with or without a running board."""
        self._latest: dict[int, Attach] = {}
        for board in sorted(self.boards):
            undriven_joints.vacate(board)

    def is_empty(self, board: int) -> bool:
        """Return whether a joint is a socket without a module."""
        return board in self.boards and board not in self.modules

    def check(self, command: Scheduled, after: Iterable[Scheduled] = ()) -> None:
        """Raise `ModuleError` if a command could not take effect after the given ones."""
        self.plan_after(after).apply(command)

    def plan_after(self, commands: Iterable[Scheduled]) -> SocketPlan:
        """Return the modules and segments that the given commands would leave."""
        plan = self._plan()
        for command in commands:
            with suppress(ModuleError):  # It will have no effect.
                plan.apply(command)
        return plan

    def attach(self, command: Attach | Plug) -> bool:
        """Add a module to the body, or record why it is rejected; return whether it was added."""
        plant, board, plan = self._plant, command.board, self._plan()
        try:
            plan.apply(command)
        except ModuleError as error:
            plant.events.append(ModuleRejection(board, str(error)))
            return False
        module = self.modules[board] = plan.modules[board]
        self._latest = plan.latest
        plant.sensors.install(board, module.sensors)
        plant.actuators.install(board, module.servo.torque_limit_nm, module.actuator)
        plant.roster.install(board, module.link, module.reference_rad)
        self._set_segment(board, module.link)
        self._undriven_joints.occupy(board, plant.tick)
        return True

    def detach(self, board: int) -> None:
        """Remove a socket's module from the body, if it has one."""
        if self.modules.pop(board, None) is not None:
            self._set_segment(board, PLACEHOLDER)
            self._undriven_joints.vacate(board)
            self._plant.roster.install(board, PLACEHOLDER, 0.0)

    def _plan(self) -> SocketPlan:
        plant = self._plant
        return SocketPlan(plant.config, self.modules, plant.body.chain.segments, self._latest)

    def _set_segment(self, board: int, segment: Segment) -> None:
        plant, config = self._plant, self._plant.config
        segments = list(plant.body.chain.segments)
        segments[board] = segment
        chain = chain_of(segments, structure=config.structure, arithmetic=config.run.math)
        plant.events.append(Refit(board, *segment_values(segment), plant.body.refit(chain)))
        plant.config = config._replace(
            segment_specs=(
                *config.segment_specs[:board],
                segment,
                *config.segment_specs[board + 1 :],
            )
        )
