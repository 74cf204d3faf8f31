"""Assembly of a board from the parts that its configuration selects.

This module chooses the class of each part: a built-in or a sandboxed custom controller, and a link
receiver that waits for each tick's frame or a mailbox that keeps the newest ones. `Board` does not
depend on these choices.
"""

from functools import partial
from typing import Protocol

from module_agent.backend import build_in_c, try_in_c
from module_agent.custom.board_modules import one_board
from module_agent.custom.sandbox import SandboxedController, SandboxedRule
from module_agent.firmware.board import Board, Parts
from module_agent.firmware.calling_board import CallingBoard
from module_agent.firmware.config import BoardConfig, Source
from module_agent.firmware.control.compensation import estimated_support, with_compensation
from module_agent.firmware.control.servo import Servo, plain_servo
from module_agent.firmware.control.servo_variants import with_variants
from module_agent.firmware.control.sideways_balance import SidewaysBalance
from module_agent.firmware.controller import Controller, ElectionRule
from module_agent.firmware.election.epochs import Election
from module_agent.firmware.election.lease import LeasedElection
from module_agent.firmware.election.protocols import PROTOCOLS
from module_agent.firmware.election.quorum import Quorum
from module_agent.firmware.election.rounded_rule import RoundedRule
from module_agent.firmware.election.wireless_consensus import AirElection
from module_agent.firmware.failsafe.sensor_trust import SensorSelector
from module_agent.firmware.failsafe.supervisor import Supervisor
from module_agent.firmware.failsafe.view import ReconstructingView
from module_agent.firmware.firmware import Firmware
from module_agent.firmware.links.frame_writer import FrameWriter
from module_agent.firmware.links.link_model import link_models
from module_agent.firmware.links.link_receiver import LinkEnd, LinkReceiver
from module_agent.firmware.links.relay import Relay
from module_agent.firmware.missed_deadline import MissedDeadline
from module_agent.firmware.realtime.board import RealtimeBoard
from module_agent.firmware.realtime.cycle import Cycle, MonitoredCycle
from module_agent.firmware.realtime.mailbox import Mailbox
from module_agent.firmware.realtime.translator import SlotTranslator
from module_agent.firmware.sensing.body_view import BodyView
from module_agent.firmware.sensing.readings import Sensing
from module_agent.firmware.superposition import Antenna
from module_agent.step.board import StepBoard
from module_agent.step.engine import StepEngine
from protocol.robot.clocks import Clock
from protocol.robot.hardware import STEADY
from protocol.robot.scenario import ScenarioError


class CustomParts(Protocol):
    """Factory for the user's code on a board: a controller, an election rule or step firmware."""

    def servo(self, source: Source, config: BoardConfig, incarnation: int) -> Controller:
        """Return the custom controller that `source` refers to."""
        ...

    def compiled_servo(self, config: BoardConfig, run_id: int, incarnation: int) -> Controller:
        """Return the controller of a board whose control law is in C."""
        ...

    def rule(self, source: Source, config: BoardConfig, incarnation: int) -> ElectionRule:
        """Return the custom election rule that `source` refers to."""
        ...

    def engine(self, config: BoardConfig, run_id: int, incarnation: int) -> StepEngine:
        """Return the engine of a step board."""
        ...


class SandboxedParts:
    """The default `CustomParts`, which executes the scenario's source files in a sandbox."""

    def servo(self, source: Source, config: BoardConfig, _incarnation: int) -> Controller:
        """Load the custom controller in a sandbox."""
        return SandboxedController(source, config)

    def compiled_servo(self, config: BoardConfig, run_id: int, incarnation: int) -> Controller:
        """Start a control law in C. Raises `ScenarioError`."""
        from module_agent.step.servo import CompiledServo  # noqa: PLC0415 - other boards start faster without it

        return CompiledServo(config, run_id, incarnation)

    def rule(self, source: Source, config: BoardConfig, _incarnation: int) -> ElectionRule:
        """Load the custom election rule in a sandbox."""
        return SandboxedRule(source, config, config.rule_params)

    def engine(self, config: BoardConfig, run_id: int, incarnation: int) -> StepEngine:
        """Start the firmware of a step board. Raises `ScenarioError`."""
        from module_agent.step.engines import build_engine  # noqa: PLC0415 - other boards start faster without it

        return build_engine(config, run_id, incarnation)


SANDBOXED = SandboxedParts()
TRIAL_RUN_ID = 2**31


def assemble(
    config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts = SANDBOXED
) -> Board:
    """Build a Python lockstep board with the run ID and incarnation that the plant assigned.

    Raises `ScenarioError` for a step board, which no built-in board can replace.
    """
    if config.step is not None:
        raise ScenarioError(f"board.{config.joint}: this needs built-in boards, not step firmware")
    receivers = [
        LinkReceiver(link, run_id=run_id, boards=config.boards) for link in link_models(config)
    ]
    parts = _build_parts(config, receivers, custom, run_id=run_id, incarnation=incarnation)
    board = Board(config, parts, run_id=run_id, incarnation=incarnation)
    _connect_reports(board, board.servo)
    return board


def build_board(
    config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts = SANDBOXED
) -> Firmware:
    """Build a lockstep board: emulated if it has mailbox firmware, else `build_native_board`.

    Raises `ScenarioError` if its firmware cannot be started.
    """
    if not config.has_mailbox_firmware:
        return build_native_board(config, run_id, incarnation, custom=custom)
    from module_agent.emulation import build_emulated_board  # noqa: PLC0415 - other boards start faster without it

    return build_emulated_board(assemble(config, run_id, incarnation))


def build_native_board(
    config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts = SANDBOXED
) -> Firmware:
    """Build a step board, or a board with the backend that `choose_backend` selects.

    Only `custom` can execute the user's code.
    """
    if config.step is not None:
        engine = custom.engine(config, run_id, incarnation)
        return StepBoard(config, engine, run_id=run_id, incarnation=incarnation)
    in_c = build_in_c(config, run_id, incarnation)
    if isinstance(in_c, CallingBoard):
        with one_board():
            if config.controller is not None:
                in_c.servo = _custom_servo(config, custom, run_id, incarnation)
                _connect_reports(in_c, in_c.servo)
            if config.python_election:
                in_c.election = _build_election(config, custom, incarnation, always_buffers=False)
    return in_c or assemble(config, run_id, incarnation, custom=custom)


def build_cycle(config: BoardConfig, run_id: int, incarnation: int) -> MonitoredCycle:
    """Build a realtime board and its loop, with the backend that `choose_backend` selects."""
    in_c = try_in_c(config, partial(_cycle_in_c, config, run_id, incarnation))
    return in_c or Cycle(assemble_realtime(config, run_id=run_id, incarnation=incarnation), config)


def _cycle_in_c(config: BoardConfig, run_id: int, incarnation: int) -> MonitoredCycle:
    from module_agent.firmware.realtime.cycle_in_c import CycleInC  # noqa: PLC0415 - it needs the C extension

    return CycleInC(config, run_id, incarnation)


def assemble_realtime(
    config: BoardConfig, *, run_id: int, incarnation: int, custom: CustomParts = SANDBOXED
) -> RealtimeBoard:
    """Build a realtime board. It has the same parts, but they count time in loop periods."""
    translator = SlotTranslator(config)
    slot_config = translator.config
    mailboxes = [
        Mailbox(link, translator, run_id=run_id, boards=slot_config.boards)
        for link in link_models(slot_config)
    ]
    identity = {"run_id": run_id, "incarnation": incarnation}
    board = Board(
        slot_config,
        _build_parts(slot_config, mailboxes, custom, translator=translator, **identity),
        **identity,
    )
    _connect_reports(board, board.servo)
    return RealtimeBoard(board, translator, mailboxes)


def prepare_code(config: BoardConfig) -> BoardConfig:
    """Build and start a board's C code once, so that no compiler runs under a watchdog.

    Returns the configuration with only the optional features that its firmware has. Raises
    `ScenarioError`.
    """
    if config.compiled is not None:
        SANDBOXED.compiled_servo(config, TRIAL_RUN_ID, 1)
    elif config.mcu is not None or config.step is not None:
        return build_board(config, TRIAL_RUN_ID, 1).config
    return config


def _connect_reports(board: Firmware, servo: Controller) -> None:
    """Give a board the log and the CPU load of its controller in C. A recorded one has neither."""
    if board.config.compiled is not None:
        board.log = getattr(servo, "log", None)
        board.controller_load = getattr(servo, "load_report", None)


def _build_parts(
    config: BoardConfig,
    links: "list[LinkReceiver] | list[Mailbox]",
    custom: CustomParts,
    *,
    run_id: int,
    incarnation: int,
    translator: SlotTranslator | None = None,
) -> Parts:
    view = _build_view(config, translator)
    ends: list[LinkEnd] = [*links]
    relay = Relay(config, translator) if config.relays else None
    writer = FrameWriter(
        config,
        ends,
        view,
        run_id=run_id,
        incarnation=incarnation,
        translator=translator,
        relay=relay,
    )
    with one_board():
        servo, plain = _build_servo(config, custom, run_id, incarnation)
        election = _build_election(
            config, custom, incarnation, always_buffers=translator is not None
        )
    return Parts(
        receivers=ends,
        sensing=_build_sensing(config),
        view=view,
        writer=writer,
        servo=servo,
        election=election,
        missed_deadline=_build_missed_deadline(config),
        support=estimated_support(servo, config),
        supervisor=Supervisor(config, view, plain)
        if isinstance(view, ReconstructingView)
        else None,
        relay=relay,
        sideways=None if config.sideways is None else SidewaysBalance(config),
    )


def _build_missed_deadline(config: BoardConfig) -> MissedDeadline | None:
    if config.clock == STEADY:
        return None
    clock = Clock(config.clock, seed=config.seed, board=config.index, tick_s=config.tick_s)
    forwards = config.relays and config.rule is None and config.protocol == "max-consensus"
    return MissedDeadline(clock, config.election, forwards_votes=forwards)


def _build_sensing(config: BoardConfig) -> Sensing:
    spec, tick_s, uneven = config.sensor_sheet, config.tick_s, not config.clock.even
    selector = None
    if config.failsafe is not None:
        selector = SensorSelector(spec, tick_s, uneven=uneven, revised=config.failsafe.revised)
    return Sensing(spec, tick_s=tick_s, has_imu=config.has_imu, uneven=uneven, selector=selector)


def _build_view(config: BoardConfig, translator: SlotTranslator | None) -> BodyView:
    hold_ticks_max = sample_spacing = 0
    if translator is not None:
        periods = translator.cadence.ticks_per_period
        hold_ticks_max = translator.slot(translator.cadence.age_ticks_max)
        sample_spacing = translator.whole_periods(
            max(periods[board] for board in (config.index, *config.above))
        )
    failsafe = config.failsafe
    view = BodyView if failsafe is None else partial(ReconstructingView, failsafe=failsafe)
    return view(
        config.link,
        tick_s=config.tick_s,
        lumped_delay_ticks=config.lumped_delay_ticks,
        has_imu=config.has_imu,
        bottom=config.grounded,
        holder=config.holder,
        branches=len(config.standing),
        imu_height_m=config.sensor_sheet.imu_height_m,
        hold_ticks_max=hold_ticks_max,
        sample_spacing=sample_spacing,
        arithmetic=config.math,
    )


def _build_servo(
    config: BoardConfig, custom: CustomParts, run_id: int, incarnation: int
) -> tuple[Controller, Servo | None]:
    """Return the board's controller, and the built-in servo within it."""
    if config.controller is not None:
        return _custom_servo(config, custom, run_id, incarnation), None
    plain = plain_servo(config)
    return with_compensation(with_variants(plain, config), config), plain


def _custom_servo(
    config: BoardConfig, custom: CustomParts, run_id: int, incarnation: int
) -> Controller:
    assert config.controller is not None
    if config.compiled is not None:
        return custom.compiled_servo(config, run_id, incarnation)
    return custom.servo(config.controller, config, incarnation)


def _build_election(
    config: BoardConfig, custom: CustomParts, incarnation: int, *, always_buffers: bool
) -> Election | None:
    if config.election is None:
        return None
    custom_rule, index = config.rule, config.index
    if config.air is not None:
        return Election(
            config.election,
            AirElection(config.air, board=index, boards=config.boards),
            board=index,
            always_buffers=always_buffers,
            antenna=Antenna(
                config.air, seed=config.seed, receiver=index, senders=config.neighbours
            ),
        )
    if custom_rule is None:
        rule = PROTOCOLS[config.protocol](config, **config.rule_params)
    else:
        rule = custom.rule(custom_rule, config, incarnation)
        if config.compact_frames:
            rule = RoundedRule(rule)
    if isinstance(rule, Quorum):
        return LeasedElection(
            config.election, rule, neighbours=config.neighbours, always_buffers=always_buffers
        )
    return Election(
        config.election,
        rule,
        board=index,
        neighbours=config.neighbours,
        always_buffers=always_buffers,
    )
