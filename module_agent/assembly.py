"""A board put together from its parts, as its configuration asks for.

Here it is decided which class serves a part: our controllers or somebody else's behind a wall, a
hearing that waits for each tick's frame or one that takes the newest. The board never asks.
"""

from typing import Protocol

from module_agent.backend import choose_backend
from module_agent.custom.sandbox import SandboxedController, SandboxedRule
from module_agent.firmware.board import Board, Parts
from module_agent.firmware.board_in_c import BoardInC
from module_agent.firmware.body_view import BodyView
from module_agent.firmware.compensation import compensating, estimated_support
from module_agent.firmware.config import BoardConfig, Source
from module_agent.firmware.controller import Controller, ElectionRule
from module_agent.firmware.election import Election
from module_agent.firmware.firmware import Firmware
from module_agent.firmware.frame_writer import FrameWriter
from module_agent.firmware.lease import LeasedElection
from module_agent.firmware.link_model import LinkModel
from module_agent.firmware.link_receiver import LinkEnd, LinkReceiver
from module_agent.firmware.missed_deadline import MissedDeadline
from module_agent.firmware.protocols import PROTOCOLS
from module_agent.firmware.quorum import Quorum
from module_agent.firmware.realtime.board import RealtimeBoard
from module_agent.firmware.realtime.mailbox import Mailbox
from module_agent.firmware.realtime.translator import SlotTranslator
from module_agent.firmware.rounded_rule import RoundedRule
from module_agent.firmware.sensing import Sensing
from module_agent.firmware.servo import servo as our_servo
from module_agent.firmware.superposition import Antenna
from module_agent.firmware.wireless_consensus import AirElection
from protocol.robot.clocks import Clock
from protocol.robot.hardware import STEADY


class CustomParts(Protocol):
    """Makes what a board has from outside."""

    def servo(self, source: Source, config: BoardConfig, incarnation: int) -> Controller:
        """The servo that its scenario names."""
        ...

    def rule(self, source: Source, config: BoardConfig, incarnation: int) -> ElectionRule:
        """The rule of its election that its scenario names."""
        ...


class ExecutedParts:
    """Executes the files that a scenario names, each behind its wall."""

    def servo(self, source: Source, config: BoardConfig, _incarnation: int) -> Controller:
        """The servo that its scenario names."""
        return SandboxedController(source, config)

    def rule(self, source: Source, config: BoardConfig, _incarnation: int) -> ElectionRule:
        """The rule of its election that its scenario names."""
        return SandboxedRule(source, config, config.rule_params)


EXECUTED = ExecutedParts()


def assemble(
    config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts = EXECUTED
) -> Board:
    """The board of a robot in lockstep, as the plant has admitted it."""
    hearings = [
        LinkReceiver(link, run_id=run_id, boards=config.boards) for link in _link_models(config)
    ]
    parts = _parts(config, hearings, custom, run_id=run_id, incarnation=incarnation)
    return Board(config, parts, run_id=run_id, incarnation=incarnation)


def build_board(
    config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts = EXECUTED
) -> Firmware:
    """Build a lockstep board: emulated if it has a microcontroller, otherwise `native`.

    Raises `ScenarioError` if its firmware cannot be emulated.
    """
    if config.mcu is None:
        return native(config, run_id, incarnation, custom=custom)
    from module_agent.emulation import emulated  # noqa: PLC0415 - other boards start faster without

    return emulated(assemble(config, run_id, incarnation))


def native(
    config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts = EXECUTED
) -> Firmware:
    """Build a lockstep board with the backend that `choose_backend` selects; never run an ELF."""
    if choose_backend(config).backend == "C":
        return BoardInC(config, run_id, incarnation)
    return assemble(config, run_id, incarnation, custom=custom)


def assemble_on_own_time(
    config: BoardConfig, *, run_id: int, incarnation: int, custom: CustomParts = EXECUTED
) -> RealtimeBoard:
    """The board of a robot in realtime: the same parts, which count in the board's own periods."""
    own_time = SlotTranslator(config)
    own = own_time.config
    mailboxes = [
        Mailbox(link, own_time, run_id=run_id, boards=own.boards) for link in _link_models(own)
    ]
    granted = {"run_id": run_id, "incarnation": incarnation}
    board = Board(own, _parts(own, mailboxes, custom, own_time=own_time, **granted), **granted)
    return RealtimeBoard(board, own_time, mailboxes)


def _link_models(config: BoardConfig) -> list[LinkModel]:
    return [
        LinkModel(seed=config.seed, sender=sender, receiver=config.index, standing=standing)
        for sender, standing in zip(config.neighbours, config.standing_links, strict=True)
    ]


def _parts(
    config: BoardConfig,
    links: "list[LinkReceiver] | list[Mailbox]",
    custom: CustomParts,
    *,
    run_id: int,
    incarnation: int,
    own_time: SlotTranslator | None = None,
) -> Parts:
    view = _view(config, own_time)
    ends: list[LinkEnd] = [*links]
    writer = FrameWriter(
        config, ends, view, run_id=run_id, incarnation=incarnation, own_time=own_time
    )
    steady = config.clock == STEADY
    servo = _servo(config, custom, incarnation)
    clock = Clock(config.clock, seed=config.seed, board=config.index, tick_s=config.tick_s)
    return Parts(
        hearings=ends,
        sensing=Sensing(
            config.sensor_sheet,
            tick_s=config.tick_s,
            has_imu=config.has_imu,
            uneven=not config.clock.even,
        ),
        view=view,
        writer=writer,
        servo=servo,
        election=_election(config, custom, incarnation, listens_always=own_time is not None),
        lateness=None if steady else MissedDeadline(clock, config.election),
        support=estimated_support(servo, config),
    )


def _view(config: BoardConfig, own_time: SlotTranslator | None) -> BodyView:
    hold_ticks_max = pitch = 0
    if own_time is not None:
        periods = own_time.cadence.ticks_per_period
        hold_ticks_max = own_time.slot(own_time.cadence.age_ticks_max)
        pitch = own_time.whole_periods(
            max(periods[board] for board in (config.index, *config.above))
        )
    return BodyView(
        config.link,
        tick_s=config.tick_s,
        lumped_delay_ticks=config.lumped_delay_ticks,
        has_imu=config.has_imu,
        bottom=config.index == 0,
        branches=len(config.standing),
        imu_height_m=config.sensor_sheet.imu_height_m,
        hold_ticks_max=hold_ticks_max,
        pitch=pitch,
        arithmetic=config.math,
    )


def _servo(config: BoardConfig, custom: CustomParts, incarnation: int) -> Controller:
    if config.controller is not None:
        return custom.servo(config.controller, config, incarnation)
    return compensating(our_servo(config), config)


def _election(
    config: BoardConfig, custom: CustomParts, incarnation: int, *, listens_always: bool
) -> Election | None:
    if config.election is None:
        return None
    outside, index = config.rule, config.index
    if config.air is not None:
        return Election(
            config.election,
            AirElection(config.air, board=index, boards=config.boards),
            board=index,
            listens_always=listens_always,
            antenna=Antenna(
                config.air, seed=config.seed, receiver=index, senders=config.neighbours
            ),
        )
    if outside is None:
        rule = PROTOCOLS[config.protocol](config, **config.rule_params)
    else:
        rule = custom.rule(outside, config, incarnation)
        if config.compact_frames:
            rule = RoundedRule(rule)
    if isinstance(rule, Quorum):
        return LeasedElection(
            config.election, rule, neighbours=config.neighbours, listens_always=listens_always
        )
    return Election(
        config.election,
        rule,
        board=index,
        neighbours=config.neighbours,
        listens_always=listens_always,
    )
