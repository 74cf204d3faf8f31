"""Scenarios: a TOML file in, every value checked and filled in, out.

What a user writes has units in its names; what plant and boards read is in SI and whole ticks.
Every complaint names the file and the path of the key, and all of them come at once. What a file
may say is in `deploy.scenario_file.tables`.
"""

import json
import math
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Literal, get_args

from msgspec import to_builtins
from msgspec.structs import replace
from pydantic import BaseModel, ValidationError

from deploy.scenario_file import controllers
from deploy.scenario_file.addresses import (
    HOST_OF_EACH_PATTERN,
    HOST_PATTERN,
    board_addresses,
    settle_keys,
)
from deploy.scenario_file.board_tables import (
    clock_sheet,
    estimator_sheet,
    foot_sheet,
    motor_sheet,
    passive_element,
    sensor_sheet,
    stop_sheet,
)
from deploy.scenario_file.conflicts import body_of, misfits
from deploy.scenario_file.event_tables import LINK_PATTERN, commands, merged_links
from deploy.scenario_file.formats import FIRST_FORMAT
from deploy.scenario_file.parents import structure_from
from deploy.scenario_file.programs import settle
from deploy.scenario_file.reading import WrittenScenario, written
from deploy.scenario_file.realtime_tables import resolve_realtime
from deploy.scenario_file.settings import change, hint
from deploy.scenario_file.tables import (
    AUTO,
    NAME_PATTERN,
    BoardTable,
    ElectionTable,
    RunTable,
    ScenarioTable,
    ServoTable,
)
from deploy.scenario_file.ticks import whole_ticks
from module_agent.firmware.config import Source
from module_agent.firmware.superposition import FULL
from plant_server.session.engines import check_engine
from plant_server.session.step_check import check_steps, with_enough_steps
from protocol.process import resolving
from protocol.robot.hardware import BOARDS_MAX, ServoGains, UnattendedJoint
from protocol.robot.scenario import (
    AirSettings,
    BoardSettings,
    Controls,
    ElectionSettings,
    OutsideClass,
    RealtimeSettings,
    RigSettings,
    RunSettings,
    Scenario,
    ScenarioError,
    ScenarioEvent,
    Security,
    check,
)
from protocol.robot.sole import plausible_sole

COMPLAINTS_MAX = 100
"""More of them, of a file that is none, help nobody."""


def load(
    source: str,
    overrides: list[str] | None = None,
    may_import: controllers.MayImport = lambda _source: True,
) -> Scenario:
    """Read a scenario by name or path, apply `key=value` overrides, check and resolve it.

    Files of controllers that it names are executed if `may_import` says so. Of a resolved one
    (`.json`, as every run leaves it) nothing can be changed any more.

    Raises `ScenarioError` with every complaint, one a line.
    """
    if source.endswith(".json"):
        if overrides:
            raise ScenarioError(
                f"{source}: a resolved scenario cannot be changed; --set and --seed need a TOML"
                " file"
            )
        return resolving.load(source, [])
    try:
        return resolved(written(source), overrides or [], may_import)
    except RecursionError as error:
        raise ScenarioError(f"{source}: tables or arrays are nested too deeply") from error


def resolved(
    source: WrittenScenario,
    overrides: Sequence[str] = (),
    may_import: controllers.MayImport = lambda _source: True,
) -> Scenario:
    """Check what somebody has written, and fill it in; see `load`. Its tables are changed."""
    path, tree, folders = source
    complaints = [line for override in overrides for line in change(tree, override)]
    settle(tree, Path())
    settle_keys(tree, Path())
    _check_size(path, tree)
    named = controllers.find(tree, folders, may_import)
    scenario = None
    try:
        scenario = ScenarioTable.model_validate(tree)
    except ValidationError as error:
        complaints += (f"{path}: {line}" for line in _complaints(error))
    complaints += (f"{path}: {line}" for line in (*misfits(tree, folders), *named.complaints))
    if complaints:
        more = len(complaints) - COMPLAINTS_MAX
        last = [f"{path}: and {more} more errors"] if more > 0 else []
        raise ScenarioError("\n".join([*complaints[:COMPLAINTS_MAX], *last]))
    assert scenario is not None
    found = _resolve(path.stem, scenario, named.sources, folders)
    try:
        json.dumps(to_builtins(found), ensure_ascii=False).encode()
    except UnicodeEncodeError as error:
        name = ascii(str(path.resolve()))
        line = (
            f"{name}: the path or a value is not valid UTF-8 in this locale; rename it or set"
            " LC_ALL=C.UTF-8"
        )
        raise ScenarioError(line) from error
    try:
        check(found)
        check_engine(found.run)
    except ScenarioError as error:
        raise ScenarioError(f"{path}: {error}") from error
    return _in_steps(path, scenario, found)


def _check_size(path: Path, tree: dict[str, Any]) -> None:
    """Do not look for what is wrong with each of so many boards. Raises `ScenarioError`."""
    boards = tree.get("board")
    if isinstance(boards, list) and len(boards) > BOARDS_MAX:
        raise ScenarioError(f"{path}: board: {len(boards)} boards exceed the limit of {BOARDS_MAX}")


WRITTEN = {
    LINK_PATTERN: "is not a valid link; expected e.g. ankle-knee, or all",
    NAME_PATTERN: "is not a valid name; use up to 16 of a-z, 0-9 and _, with a letter first",
    HOST_PATTERN: "is not a valid address; use a name, 10.0.0.1 or [fd00::1], without a port",
    HOST_OF_EACH_PATTERN: "is not a valid address; expected e.g. 10.0.{n}.1 or {joint}.local",
}
"""What is wrong with a text that does not match a pattern."""


def _complaints(error: ValidationError) -> Iterator[str]:
    for issue in error.errors():
        path = ".".join(map(str, issue["loc"]))
        message = issue["msg"].removeprefix("Value error, ")
        if issue["type"] == "extra_forbidden":
            *parents, key = issue["loc"]
            message = f"unknown key; {hint(str(key), _keys_at(parents))}"
        elif issue["type"] == "string_pattern_mismatch":
            message = f"{issue['input']!r} {WRITTEN.get(issue['ctx']['pattern'], 'is invalid')}"
        yield f"{path}: {message[0].lower()}{message[1:]}"


def _keys_at(path: Sequence[str | int]) -> list[str]:
    """Keys of the table that a path leads to, such as `board.0.servo` or `event.0.cut`."""
    tables: list[type[BaseModel]] = [ScenarioTable]
    for key in path:
        fields = [table.model_fields[str(key)] for table in tables if key in table.model_fields]
        if fields:
            tables = [inner for field in fields for inner in _tables_in(field.annotation)]
        elif isinstance(key, str):  # It tells which of several tables this one is.
            tables = [table for table in tables if _is_called(table, key)]
    return list(dict.fromkeys(key for table in tables for key in table.model_fields))


def _tables_in(kind: Any) -> list[type[BaseModel]]:
    """Tables that a type is made of: itself, or those of a list or a choice."""
    if isinstance(kind, type) and issubclass(kind, BaseModel):
        return [kind]
    return [table for inner in get_args(kind) for table in _tables_in(inner)]


def _is_called(table: type[BaseModel], name: str) -> bool:
    return any(name in get_args(field.annotation) for field in table.model_fields.values())


def _resolve(
    name: str, table: ScenarioTable, sources: dict[str, Source], folders: Sequence[Path]
) -> Scenario:
    """Fill everything in, in SI units and ticks."""
    body = body_of(table.run, table.board, folders, reach=table.election.reach)
    link_faults = merged_links(table.link, body)
    events = [entry for event in table.event for entry in commands(event, link_faults, body)]
    realtime, periods = _realtime(table)
    boards = [
        _board(board, table, period, sources, None if parent == i - 1 else parent)
        for i, (board, period, parent) in enumerate(
            zip(table.board, periods, structure_from(table.board).parents, strict=True)
        )
    ]
    if table.run.engine == "mujoco" and boards[0].foot is None:
        boards[0] = replace(boards[0], foot=plausible_sole(boards))
    return Scenario(
        name=name,
        description=table.description,
        run=_run(table.run),
        rig=RigSettings(
            name=table.rig.name,
            host=table.rig.host,
            base_port=table.rig.base_port,
            listen=table.rig.listen,
            addresses=board_addresses(table.rig.board_host, table.board),
            security=Security(table.rig.security),
            keys=table.rig.keys,
            transport=table.rig.transport,
            sources=_files(sources),
            commands={one.joint: tuple(one.command) for one in table.board if one.command},
        ),
        election=_election(table, sources),
        link_faults=tuple(link_faults),
        events=tuple(ScenarioEvent(*entry) for entry in sorted(events, key=lambda one: one[0])),
        boards=tuple(boards),
        link_names=tuple(board.link.name for board in table.board),
        realtime=realtime,
    )


def _in_steps(path: Path, table: ScenarioTable, resolved: Scenario) -> Scenario:
    """Choose or check the steps of the integration. Raises `ScenarioError`."""
    try:
        if table.run.substeps == AUTO:
            return with_enough_steps(resolved)
        check_steps(resolved)
    except ScenarioError as error:
        key, colon, rest = str(error).partition(":")
        _board, number, place, *_ = [*key.split("."), "", ""]
        if place == "unattended" and table.board[int(number)].unattended is None:
            key = key.removeprefix(f"board.{number}.")  # Of the whole robot.
        raise ScenarioError(f"{path}: {key}{colon}{rest}") from error
    return resolved


def _run(run: RunTable) -> RunSettings:
    return RunSettings(
        seed=run.seed,
        ticks=_ticks(run.duration_s * 1e3, run),
        tick_s=run.tick_ms / 1e3,
        substeps=run.substeps or 1,  # "auto" is settled when the body is known.
        fallen_below=run.fallen_below,
        pace=run.pace,
        arithmetic=run.arithmetic,
        engine=run.engine,
        ground_friction=run.ground_friction,
    )


def _election(table: ScenarioTable, sources: dict[str, Source]) -> ElectionSettings:
    election = table.election
    return ElectionSettings(
        enabled=election.enabled,
        period_ticks=_ticks(election.period_s * 1e3, table.run),
        rounds=election.rounds,
        disabled_holds=election.disabled_holds,
        incomplete=election.incomplete,
        rule=_outside(election.rule, sources),
        air=_air(election),
    )


def _air(election: ElectionTable) -> AirSettings | None:
    if election.medium == "wired":
        return None
    weakest = max(1, int(election.weakest * FULL))
    return AirSettings(
        reach=min(election.range, BOARDS_MAX), weakest=weakest, noise=int(election.noise * FULL)
    )


def _realtime(table: ScenarioTable) -> tuple[RealtimeSettings | None, Sequence[int | None]]:
    """What holds for all boards, and the period of each in ticks; None in lockstep."""
    if table.run.mode == "lockstep":
        return None, [None] * len(table.board)
    rates_hz = [board.rate_hz for board in table.board]
    return resolve_realtime(table.realtime, rates_hz, table.run.tick_ms)


def _ticks(time_ms: float, run: RunTable) -> int:
    ticks = whole_ticks(time_ms, run.tick_ms)
    assert ticks is not None, "validation rejects times that are not whole ticks"
    return ticks


def _files(sources: dict[str, Source]) -> dict[str, str]:
    """Where the file of each module from outside is on this machine."""
    return {reference.partition(":")[0]: source.path for reference, source in sources.items()}


def _outside(reference: str | None, sources: dict[str, Source]) -> OutsideClass | None:
    """A class from outside, and what was in its file."""
    if reference is None:
        return None
    return OutsideClass(reference=reference, sha256=sources[reference].sha256)


def _board(
    board: BoardTable,
    table: ScenarioTable,
    ticks_per_period: int | None,
    sources: dict[str, Source],
    parent: int | None,
) -> BoardSettings:
    unattended = board.unattended or table.unattended
    controller = controllers.reference_for(board.joint, board.controller, table.controller)
    return BoardSettings(
        joint=board.joint,
        parent=parent,
        controls=Controls(board.controls),
        reference_rad=math.radians(board.reference_deg),
        initial_rad=math.radians(board.initial_deg),
        lumped_delay_ticks=_ticks(board.lumped_delay_ms, table.run),
        imu=board.imu,
        force_plate=board.force_plate,
        controller=_outside(controller, sources),
        servo=_gains(board.servo, table.format),
        unattended=UnattendedJoint(
            unattended.how, unattended.stiffness_nm_rad, unattended.damping_nm_s_rad
        ),
        link=board.link.sheet(table.run.arithmetic),
        clock=clock_sheet(board.clock, table.run.tick_ms),
        sensors=sensor_sheet(board.sensors),
        actuator=motor_sheet(board.actuator),
        passive=passive_element(board.passive),
        stops=stop_sheet(board.stops),
        foot=foot_sheet(board.foot),
        ticks_per_period=ticks_per_period,
        estimators=estimator_sheet(board.estimators, table.run.tick_ms),
    )


def _gains(servo: ServoTable, file_format: int) -> ServoGains:
    kp_nm_rad = 1.0 if servo.kp_nm_rad is None else servo.kp_nm_rad
    kd_nm_s_rad, load_nm_rad = servo.kd_nm_s_rad, servo.load_stiffness_nm_rad
    if file_format == FIRST_FORMAT:
        load_nm_rad = kp_nm_rad
    hears = load_nm_rad is None and servo.gravity_weight > 0.0
    heard: Literal["nothing", "load", "gains"] = "load" if hears else "nothing"
    return ServoGains(
        kp_nm_rad=kp_nm_rad,
        kd_nm_s_rad=servo.kd_s * kp_nm_rad if kd_nm_s_rad is None else kd_nm_s_rad,
        ki_nm_rad_s=servo.ki_per_s * kp_nm_rad,
        g_servo=servo.g_servo,
        gravity_weight=servo.gravity_weight,
        torque_limit_nm=servo.torque_limit_nm,
        derives_error=servo.derivative == "error",
        starts_empty=servo.delay_line == "empty",
        load_stiffness_nm_rad=None if load_nm_rad == kp_nm_rad else load_nm_rad,
        heard="gains" if servo.kp_nm_rad is None else heard,
    )
