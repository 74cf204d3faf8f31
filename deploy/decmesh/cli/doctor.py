"""Is this machine fit for decmesh? `decmesh doctor` looks, and says what to do where it is not."""

import platform
from collections.abc import Iterator, Sequence
from pathlib import Path

from rich.console import Group
from rich.table import Table
from rich.text import Text

from decmesh.cli import doctor_checks as look
from decmesh.cli.doctor_checks import Check
from decmesh.failure import FailedError
from decmesh.launch import machine, rigs
from decmesh.launch.folders import RUNS
from decmesh.scenario.load import load

SCENARIO = "paper"
STYLES = {"ok": "green", "mind": "yellow", "wrong": "bold red"}
LABELS = {"ok": "ok", "mind": "warning", "wrong": "error"}
ENDS = {
    "ok": "All checks passed. Next: decmesh paper",
    "mind": "decmesh can run, but see the warnings above. Next: decmesh paper",
    "wrong": "decmesh cannot run on this machine. Apply the fixes above.",
}


def examine() -> list[Check]:
    """Look at everything."""
    wanted = look.needs()
    return [
        look.python(wanted.python, platform.python_version()),
        *(look.package(name, least) for name, least in wanted.packages.items()),
        look.own_packages(),
        look.boards_in_c(),
        look.firmware_tools(),
        look.cores(machine.cores()),
        look.memory(machine.free_memory_mb()),
        look.loopback(),
        look.clock(),
        look.folder("run folder", RUNS, "change to a writable folder, or use --out"),
        *_network(),
    ]


def fit(checks: Sequence[Check]) -> bool:
    """Whether nothing was found that keeps a robot from running."""
    return all(check.verdict != "wrong" for check in checks)


def report(checks: Sequence[Check]) -> Group:
    """Write down what was found, what to do about it, and what follows."""
    table = Table.grid(padding=(0, 2, 0, 0))
    for check in checks:
        style = STYLES[check.verdict]
        table.add_row(Text(LABELS[check.verdict], style), Text(check.about), Text(check.found))
        if check.do:
            table.add_row("", "", Text(f"fix: {check.do}", style))
    verdicts = {check.verdict for check in checks}
    worst = next(verdict for verdict in ("wrong", "mind", "ok") if verdict in verdicts)
    return Group(table, Text(), Text(ENDS[worst], STYLES[worst]))


def _network() -> Iterator[Check]:
    """What a robot would be placed with: its folder, ports and a connection."""
    try:
        yield look.folder(
            "rig folder", rigs.folder(), "set XDG_RUNTIME_DIR to a folder that you own"
        )
        yield look.rig_files()
        yield look.processes()
        scenario = load(SCENARIO)
        rig = scenario.rig
        with rigs.claim(scenario, Path()) as placed:
            free = placed.rig.base_port
            yield look.ports(rig.base_port, free, len(scenario.joints) + 1)
            yield look.zenoh(rig.host, free)
    except rigs.NoPortsError as error:
        yield Check("ports", "wrong", str(error), "stop the programs that use these ports")
    except FailedError as error:
        found, _, do = str(error).partition("; ")
        yield Check("rig folder", "wrong", found, do)
