"""The systems that run the reference workload, their requirements and how they are started."""

import json
import shutil
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from tempfile import TemporaryDirectory
from types import MappingProxyType
from typing import Any, NamedTuple

from decmesh.launch.rigs import claim
from tests.bench.children import Children, UnavailableError
from tests.bench.hanging import hanging
from tests.bench.in_checkout import ROOT
from tests.bench.job import JobSetup, job_figures, partners

ROLES = [sys.executable, "-m", "tests.bench.peers"]


class System(NamedTuple):
    """A way to pass frames between processes."""

    name: str
    module: str
    """Module name in `tests.bench.peers`."""
    distribution: str | None = None
    """Required distribution from the Python Package Index."""
    program: str | None = None
    """Required program on `PATH`."""
    options: Mapping[str, Any] = MappingProxyType({})

    def missing(self) -> str | None:
        """Return the reason why the system cannot run here, or None if it can."""
        if self.distribution is not None and self.version() is None:
            return f"{self.distribution} is not installed; pip install {self.distribution}"
        if self.program is not None and shutil.which(self.program) is None:
            return f"there is no program {self.program} on the path"
        return None

    def version(self) -> str | None:
        """Return the installed version, or None."""
        try:
            return version(self.distribution or "decmesh")
        except PackageNotFoundError:
            return None


ZENOH_DEFAULT = System("bare Zenoh, default", "bare_zenoh", "eclipse-zenoh")
ZENOH_UNPINNED = System(
    "bare Zenoh, tuned, on any core",
    "bare_zenoh",
    "eclipse-zenoh",
    options={"tuned": True},
)
ZENOH_TUNED = System(
    "bare Zenoh, tuned",
    "bare_zenoh",
    "eclipse-zenoh",
    options={"tuned": True, "cores": "as-run"},
)
SYSTEMS = [
    System("Unix sockets", "unix_sockets"),
    System("shared memory, semaphores", "shared_memory"),
    System("ZeroMQ, ipc", "zeromq", "pyzmq"),
    System("LCM", "lcm_multicast", "lcm"),
    System("CycloneDDS", "cyclone_dds", "cyclonedds"),
    System("MQTT, mosquitto", "mqtt", "paho-mqtt", "mosquitto"),
    System("dora-rs", "dora_rs", "dora-rs", "dora"),
    System("HELICS", "helics_cosim", "helics", "helics_broker"),
    ZENOH_DEFAULT,
    ZENOH_TUNED,
]


def run_job(
    system: System,
    *,
    warm_up: int,
    ticks: int,
    boards: int = 3,
    options: dict[str, Any] | None = None,
    timeout_s: float = 100.0,
) -> dict[str, float]:
    """Run the reference workload once on a system and return its figures.

    Raises `UnavailableError`, or `ChildFailedError` if a process fails or times out.
    """
    with started_job(system, warm_up, ticks, boards, options) as (setup, children, names):
        children.wait(names, timeout_s)
        return job_figures(setup)


@contextmanager
def started_job(
    system: System, warm_up: int, ticks: int, boards: int, options: dict[str, Any] | None
) -> Iterator[tuple[JobSetup, Children, list[str]]]:
    """Start a job; provide its setup, its processes and the names of those that exit at its end."""
    missing = system.missing()
    if missing is not None:
        raise UnavailableError(missing)
    with (
        TemporaryDirectory(prefix="decmesh-bench-") as name,
        claim(hanging(boards), Path(name)) as placed,
        Children(Path(name)) as children,
    ):
        port = placed.rig.base_port
        setup = JobSetup(
            Path(name), port, boards, warm_up, ticks, {**system.options, **(options or {})}
        )
        setup.write()
        yield setup, children, _start(system, setup, children)


def _start(system: System, setup: JobSetup, children: Children) -> list[str]:
    """Start helpers and roles; return the names of the processes that exit when the job is done."""
    folder = str(setup.folder)
    command = [*ROLES, system.module]
    helpers: list[int] = []
    if system.program == "mosquitto":
        settings = f"listener {setup.port} 127.0.0.1\nallow_anonymous true\nset_tcp_nodelay true\n"
        (setup.folder / "mosquitto.conf").write_text(settings)
        broker = ["mosquitto", "-c", str(setup.folder / "mosquitto.conf")]
        helpers.append(children.start("broker", broker).pid)
    elif system.program == "helics_broker":
        broker = ["helics_broker", f"--federates={setup.boards + 1}", "--coretype=zmq"]
        broker += [f"--port={setup.port}", "--local_interface=tcp://127.0.0.1"]
        helpers.append(children.start("broker", broker).pid)
    elif system.program == "dora":
        (setup.folder / "dataflow.yml").write_text(_dataflow(setup, command))
        # Nodes start in the dataflow's folder, where the package `tests` would not be found.
        run = ["dora", "run", str(setup.folder / "dataflow.yml")]
        daemon = children.start("daemon", run, {"PYTHONPATH": str(ROOT)})
        (setup.folder / "helpers.json").write_text(json.dumps([daemon.pid]))
        return ["daemon"]
    (setup.folder / "helpers.json").write_text(json.dumps(helpers))
    names = [f"role-{role}" for role in range(setup.boards + 1)]
    for role, role_name in enumerate(names):
        children.start(role_name, [*command, str(role), folder])
    return names


def _dataflow(setup: JobSetup, command: list[str]) -> str:
    """Return the dataflow as YAML. `command` plus role number and folder starts a role."""
    nodes = []
    for role in range(setup.boards + 1):
        others = partners(role, setup.boards)
        arguments = " ".join([*command[1:], str(role), str(setup.folder)])
        nodes.append(
            f"  - id: role_{role}\n    path: {command[0]}\n    args: {arguments}\n    inputs:\n"
            + "".join(
                f"      from_{other}:\n        source: role_{other}/to_{role}\n"
                f"        queue_size: 100\n"
                for other in others
            )
            + "    outputs:\n"
            + "".join(f"      - to_{other}\n" for other in others)
        )
    return "nodes:\n" + "".join(nodes)
