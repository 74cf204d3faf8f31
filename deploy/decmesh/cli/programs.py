"""Commands that become one process of a robot: `decmesh plant`, `decmesh board`.

Each replaces itself with the program, so signals and exit codes are those of the program. Values
are checked here first, because the programs' own parsers answer an error with their whole usage.
"""

import os
from argparse import ArgumentTypeError
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Annotated, NoReturn

import typer

from decmesh.cli.latest_run import remember_run
from decmesh.cli.run_shortcuts import (
    DelayOption,
    DurationOption,
    LossOption,
    load_with_shortcuts,
    parse_shortcuts,
    with_shortcuts,
)
from decmesh.cli.scenarios import complete_name
from decmesh.cli.terminal import SetOption, log
from decmesh.launch.processes import SCENARIO
from protocol.process import durations, priority
from protocol.process.addresses import parse_port
from protocol.process.interpreter import module_command
from protocol.robot.scenario import Scenario

Text = str | None


def _checked_by(parse: Callable[[str], object]) -> Callable[[Text], Text]:
    def check(text: Text) -> Text:
        try:
            if text is not None:
                parse(text)
        except (ArgumentTypeError, ValueError) as error:
            raise typer.BadParameter(str(error)) from error
        return text

    return check


def _time_option(meaning: str) -> object:
    return typer.Option(metavar="TIME", callback=_checked_by(durations.duration_s), help=meaning)


PriorityOption = Annotated[
    bool, typer.Option(priority.FLAG, help="In realtime, run before all normal processes.")
]
LifelineOption = Annotated[
    bool, typer.Option("--lifeline", help="Exit when standard input closes.")
]
ScenarioArgument = Annotated[
    Text,
    typer.Argument(
        metavar="SCENARIO",
        autocompletion=complete_name,
        help="Scenario name, TOML file or resolved JSON file. Default: paper.",
    ),
]
SpoolOption = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Record every tick here, e.g. first/run.spool."),
]
PaceOption = Annotated[
    Text,
    typer.Option(
        metavar="FACTOR",
        callback=_checked_by(durations.pace),
        help="Speed limit in simulated seconds per wall-clock second, e.g. 1.",
    ),
]
TimeoutOption = Annotated[
    Text, _time_option("Evict a board that is silent for this long, e.g. 200ms. Default: never.")
]
PlugWithinOption = Annotated[Text, _time_option("Timeout of a plug or unplug. Default: 60s.")]
HoldOption = Annotated[bool, typer.Option("--hold", help="Pause at tick 0 until `decmesh resume`.")]
ZenohConfigOption = Annotated[
    Path | None, typer.Option(metavar="FILE", help="JSON5 file with extra Zenoh settings.")
]
ProgressOption = Annotated[
    bool, typer.Option("--progress", help="Print tick and wall time for a launcher.")
]
ByHandOption = Annotated[
    bool, typer.Option("--by-hand", help="With --progress: the user starts the boards.")
]


def plant(
    name: ScenarioArgument = None,
    scenario: Annotated[Text, typer.Option(metavar="NAME", help="Same as the argument.")] = None,
    duration: DurationOption = None,
    loss: LossOption = None,
    delay: DelayOption = None,
    settings: SetOption = None,
    spool: SpoolOption = None,
    pace: PaceOption = None,
    patience: TimeoutOption = None,
    plug_within: PlugWithinOption = None,
    hold: HoldOption = False,
    zenoh_config: ZenohConfigOption = None,
    realtime_priority: PriorityOption = False,
    progress: ProgressOption = False,
    by_hand: ByHandOption = False,
    lifeline: LifelineOption = False,
) -> None:
    """Start the plant, which simulates the body once every joint has a board.

    It records only with --spool, and checks no warnings or requirements. For
    these, a summary and run.mcap, use decmesh run SCENARIO --by-hand.

    Example: decmesh plant paper --pace 1
    """
    if name is not None and scenario is not None:
        raise typer.BadParameter(f"both {name} and --scenario {scenario} were given; omit one")
    source = next(text for text in (name, scenario, "paper") if text is not None)
    shortcuts = parse_shortcuts(duration, loss, delay)
    if load_with_shortcuts(_load, source, shortcuts, settings or []).requirements:
        raise typer.BadParameter(
            f"{source} has requirements, which decmesh plant does not check; use decmesh run"
            f" {source} --by-hand, or clear them with --set 'require=[]'"
        )
    options = _options(scenario=source, spool=spool, pace=pace, patience=patience, hold=hold)
    options += _options(plug_within=plug_within, zenoh_config=zenoh_config, progress=progress)
    options += _options(by_hand=by_hand, lifeline=lifeline, realtime_priority=realtime_priority)
    options += (f"--set={text}" for text in with_shortcuts(source, shortcuts, settings or []))
    remember_run(spool)
    _become("plant_server", options)


def _load(source: str, settings: list[str]) -> Scenario:
    """Load a scenario without running its custom code, which only the boards need."""
    from decmesh.scenario.load import load

    return load(source, settings, lambda _source: False)


def board(
    joint: Annotated[Text, typer.Argument(metavar="JOINT", help="The joint, e.g. knee.")] = None,
    scenario: Annotated[
        Text,
        typer.Option(
            metavar="NAME",
            autocompletion=complete_name,
            help="Scenario name or file; it must match the plant's. Default: the running plant's.",
        ),
    ] = None,
    settings: SetOption = None,
    rig: Annotated[
        Text, typer.Option(help="Select a local plant by base port, scenario or run folder.")
    ] = None,
    module: Annotated[
        Text, typer.Option(metavar="FILE", help="Module to attach, if the joint is a socket.")
    ] = None,
    configuration: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="File from decmesh deploy; replaces joint and scenario."),
    ] = None,
    gdb: Annotated[
        Text,
        typer.Option(
            metavar="PORT",
            callback=_checked_by(parse_port),
            help="Serve GDB on loopback for the emulated chip.",
        ),
    ] = None,
    realtime_priority: PriorityOption = False,
    lifeline: LifelineOption = False,
) -> None:
    """Start the board of one joint, which enrols with the plant.

    Without --scenario, it waits for a plant on this machine that needs the
    board, and uses the scenario as that plant loaded it.

    Example: decmesh board knee
    """
    others = _options(scenario=scenario, rig=rig, module=module, set=bool(settings))
    if configuration is not None and (joint is not None or others):
        other = joint or others[0]
        raise typer.BadParameter(f"--configuration describes the whole board; omit {other}")
    if configuration is None and joint is None:
        raise typer.BadParameter("name the board's joint, such as knee")
    if scenario is not None and rig is not None:
        raise typer.BadParameter("--scenario contains the plant's address; omit --rig")
    options = _options(scenario=scenario, configuration=configuration)
    if joint is not None and not options:
        if settings:
            raise typer.BadParameter("the board uses the plant's settings; --set needs --scenario")
        if module is not None and os.path.exists(module):  # noqa: PTH110 - accepts any text
            module = str(Path(module).absolute())
        options = _join_plant(joint, rig)
    options += (f"--set={setting}" for setting in settings or [])
    options += _options(module=module, gdb=gdb, lifeline=lifeline)
    options += _options(realtime_priority=realtime_priority)
    _become("module_agent", options if joint is None else [joint, *options])


def _join_plant(joint: str, selector: Text) -> list[str]:
    """Wait for a plant, change to its directory, and return the options for its scenario."""
    from decmesh.launch.waiting import wait_for_plant

    entry = wait_for_plant(joint, selector, log)
    address = f"{entry['host']}:{entry['base_port']}"
    log(f"joining the plant at {address} ({entry['scenario']})")
    with suppress(OSError):  # Only custom code with relative paths needs the directory.
        os.chdir(entry.get("directory", os.curdir))
    if "board_options" in entry:
        return list(entry["board_options"])
    if (file := Path(entry["run"]) / SCENARIO).is_file():  # The launcher of an earlier release.
        return ["--scenario", str(file)]
    raise typer.BadParameter(f"the scenario of the plant at {address} is unknown; add --scenario")


def _options(**values: str | Path | bool | None) -> list[str]:
    options = []
    for name, value in values.items():
        flag = f"--{name.replace('_', '-')}"
        if isinstance(value, str | Path):
            options.append(f"{flag}={value}")
        elif value:
            options.append(flag)
    return options


def _become(module: str, arguments: list[str]) -> NoReturn:
    command = module_command(module, *arguments)
    os.execv(command[0], command)  # noqa: S606 - this interpreter, with one of our packages
