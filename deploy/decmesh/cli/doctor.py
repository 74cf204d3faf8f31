"""`decmesh doctor`: run all checks of this machine and format the results."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from rich.console import Group
from rich.table import Column, Table
from rich.text import Text

from decmesh.cli import doctor_checks
from decmesh.cli.doctor_checks import Check
from decmesh.cli.doctor_extensions import boards_in_c
from decmesh.cli.doctor_rate import realtime_rate
from decmesh.failure import FailedError
from decmesh.isolation import machine
from decmesh.launch import rigs
from decmesh.launch.folders import RUNS
from decmesh.scenario.load import load

SCENARIO = "paper"
GAP = 2
ORDER = ("wrong", "mind", "ok")
STYLES = {"ok": "green", "mind": "yellow", "wrong": "bold red"}
LABELS = {"ok": "ok", "mind": "warning", "wrong": "error"}
CONCLUSIONS = {
    "ok": "All checks passed. Next: decmesh paper",
    "mind": "decmesh can run, but see the warnings above. Next: decmesh paper",
    "wrong": "decmesh cannot run on this machine. Apply the fixes above.",
}


def run_checks() -> list[Check]:
    """Run all checks."""
    checks = [
        doctor_checks.python(),
        *(
            doctor_checks.package(name, min_version)
            for name, min_version in doctor_checks.read_requirements().items()
        ),
        doctor_checks.shadowing(),
        boards_in_c(),
        doctor_checks.firmware_tools(),
        doctor_checks.cores(machine.cores()),
        doctor_checks.memory(machine.free_memory_mb()),
        doctor_checks.loopback(),
        doctor_checks.clock(),
        doctor_checks.folder("run folder", RUNS, "change to a writable folder, or use --out"),
        *_network_checks(),
    ]
    return [*checks, realtime_rate()] if can_run(checks) else checks


def can_run(checks: Sequence[Check]) -> bool:
    """Return whether no check found a problem that prevents a robot from running."""
    return all(check.verdict != "wrong" for check in checks)


def report(checks: Sequence[Check]) -> Group:
    """Return the results and their fixes in columns, worst first, followed by a conclusion.

    A fix can contain a command, so it gets no line breaks; print it without cropping.
    """
    checks = sorted(_with_one_library_line(checks), key=lambda check: ORDER.index(check.verdict))
    label_width = max(len(LABELS[check.verdict]) for check in checks) + GAP
    indent = label_width + max(len(check.about) for check in checks) + GAP
    lines: list[Table | Text] = []
    for check in checks:
        style, row = STYLES[check.verdict], Table.grid(Column(width=indent), Column())
        label = Text.assemble((LABELS[check.verdict].ljust(label_width), style), check.about)
        row.add_row(label, Text(check.found))
        lines.append(row)
        if check.do:
            fix = f"{'':{indent}}fix: {check.do}"
            lines.append(Text(fix, style, no_wrap=True, overflow="ignore"))
    worst = checks[0].verdict
    return Group(*lines, Text(), Text(CONCLUSIONS[worst], STYLES[worst]))


def _with_one_library_line(checks: Sequence[Check]) -> list[Check]:
    """Replace the libraries without a problem by their count, in the place of the first."""
    required = doctor_checks.read_requirements()
    healthy = [check for check in checks if check.about in required and check.verdict == "ok"]
    found = f"{len(healthy)} of {len(required)} are recent enough; --json has their versions"
    return [
        Check("libraries", "ok", found) if check in healthy else check
        for check in checks
        if check not in healthy[1:]
    ]


def _network_checks() -> Iterator[Check]:
    """Check the rig folder, leftovers of earlier runs, the ports and a Zenoh connection."""
    try:
        yield doctor_checks.folder(
            "rig folder", rigs.folder(), "set XDG_RUNTIME_DIR to a folder that you own"
        )
        yield doctor_checks.rig_files()
        yield doctor_checks.processes()
        scenario = load(SCENARIO)
        rig = scenario.rig
        with rigs.claim(scenario, Path()) as placed:
            free_port = placed.rig.base_port
            yield doctor_checks.ports(rig.base_port, free_port, len(scenario.joints) + 1)
            yield doctor_checks.zenoh(rig.host, free_port)
    except rigs.NoPortsError as error:
        yield Check("ports", "wrong", str(error), "stop the programs that use these ports")
    except FailedError as error:
        yield Check("rig folder", "wrong", error.problem, error.fix)
