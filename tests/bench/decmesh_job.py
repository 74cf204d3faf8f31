"""Multi-process decmesh against bare Zenoh with the same messages and no computation."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from decmesh.launch.rigs import claim
from decmesh.scenario.load import load
from module_agent.backend import BACKEND_VARIABLE
from protocol.edits import LOOP_VARIABLE
from protocol.robot.scenario import Scenario, canonical
from tests.bench.children import Children
from tests.bench.in_checkout import measure_in
from tests.bench.job import JobSetup, job_figures
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings
from tests.bench.systems import ZENOH_DEFAULT, ZENOH_TUNED, ZENOH_UNPINNED, System, run_job

OFF, ON = "decmesh in processes, recording off", "decmesh in processes, recorded"
IN_PYTHON = "decmesh in processes, recording off, boards in Python"


class Rig(NamedTuple):
    """The folder, scenario and child processes of a benchmarked robot."""

    setup: JobSetup
    scenario: Scenario
    children: Children
    instrumented: bool
    """Whether the processes time their ticks. Start-up is measured without instrumentation."""

    def start_board(self, joint: str, name: str | None = None) -> None:
        """Start the process of a board."""
        argv = ["--scenario", str(self.setup.folder / "scenario.json"), "--lifeline"]
        role = 1 + self.scenario.joints.index(joint)
        self._start(name or joint, role, "module_agent", joint, *argv)

    def start_plant(self, *options: str) -> None:
        """Start the plant."""
        argv = ["--scenario", str(self.setup.folder / "scenario.json"), "--lifeline", *options]
        self._start("plant", 0, "plant_server", *argv)

    def _start(self, name: str, role: int, module: str, *argv: str) -> None:
        wrapper = ["tests.bench.instrumented", str(self.setup.folder), str(role)]
        command = [sys.executable, "-m", *(wrapper if self.instrumented else []), module, *argv]
        environment = {BACKEND_VARIABLE: str(self.setup.options.get("boards", "c"))}
        if self.setup.options.get("marks"):  # They are taken in methods that C does not call.
            environment[LOOP_VARIABLE] = "python"
        self.children.start(name, command, environment)


def as_run(options: dict[str, Any] | None) -> dict[str, Any]:
    """Return `options`, with the core pinning of `decmesh run` as the default."""
    return {"cores": "as-run", **(options or {})}


@contextmanager
def rig(
    scenario: Scenario,
    *,
    warm_up: int = 0,
    ticks: int = 0,
    options: dict[str, Any] | None = None,
) -> Iterator[Rig]:
    """Reserve ports and a folder for a robot without starting it; instrument it if `ticks` > 0."""
    with (
        TemporaryDirectory(prefix="decmesh-bench-") as name,
        claim(scenario, Path(name)) as placed,
        Children(Path(name)) as children,
    ):
        port = placed.rig.base_port
        setup = JobSetup(Path(name), port, len(placed.joints), warm_up, ticks, as_run(options))
        setup.write()
        (setup.folder / "scenario.json").write_bytes(canonical(placed))
        yield Rig(setup, placed, children, instrumented=ticks > 0)


def lockstep(
    settings: Settings,
    *,
    recorded: bool,
    options: dict[str, Any] | None = None,
    scenario: Scenario | None = None,
    timeout_s: float = 100.0,
    read: Callable[[JobSetup], Figures] = job_figures,
) -> Figures:
    """Run a scenario with one process per board; return the figures that `read` extracts."""
    ticks = settings.warm_up + settings.ticks
    scenario = scenario or load("paper", [f"run.duration_s={ticks / 1000}"])
    with rig(scenario, warm_up=settings.warm_up, ticks=settings.ticks, options=options) as started:
        spool = ["--spool", str(started.setup.folder / "run.spool")] if recorded else []
        started.start_plant(*spool)
        for joint in scenario.joints:
            started.start_board(joint)
        started.children.wait(["plant", *scenario.joints], timeout_s)
        return read(started.setup)


def group(settings: Settings) -> Group:
    """Return the group that measures the cost of decmesh beyond that of its messages."""

    def bare(system: System) -> Callable[[], Figures]:
        return partial(run_job, system, warm_up=settings.warm_up, ticks=settings.ticks)

    job = "recorded-processes", settings.warm_up, settings.ticks
    baseline = Contender(ON + BASELINE, partial(measure_in, settings.baseline, *job))
    return Group(
        "decmesh",
        "plant and 3 boards, a process each, ticks/s",
        [
            Contender(ZENOH_DEFAULT.name, bare(ZENOH_DEFAULT)),
            Contender(ZENOH_UNPINNED.name, bare(ZENOH_UNPINNED)),
            Contender(ZENOH_TUNED.name, bare(ZENOH_TUNED)),
            Contender(OFF, partial(lockstep, settings, recorded=False)),
            Contender(
                IN_PYTHON, partial(lockstep, settings, recorded=False, options={"boards": "python"})
            ),
            Contender(ON, partial(lockstep, settings, recorded=True)),
            *([baseline] if settings.baseline else []),
        ],
        [
            Ratio("recording off, of bare Zenoh, default", OFF, ZENOH_DEFAULT.name, "ticks_per_s"),
            Ratio(
                f"recording off, of {ZENOH_UNPINNED.name}", OFF, ZENOH_UNPINNED.name, "ticks_per_s"
            ),
            Ratio("recording off, of bare Zenoh, tuned", OFF, ZENOH_TUNED.name, "ticks_per_s"),
            Ratio("boards in C, of boards in Python", OFF, IN_PYTHON, "ticks_per_s"),
            Ratio("recorded, of bare Zenoh, tuned", ON, ZENOH_TUNED.name, "ticks_per_s"),
            Ratio("recorded, of recording off", ON, OFF, "ticks_per_s"),
            Ratio(
                "baseline, recorded, of bare Zenoh, tuned",
                baseline.name,
                ZENOH_TUNED.name,
                "ticks_per_s",
            ),
            Ratio("recorded, of baseline", ON, baseline.name, "ticks_per_s"),
        ],
    )
