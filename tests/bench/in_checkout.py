"""Measurements that run in the interpreter of any checkout, including older ones.

`measure_in` starts this file as a script in the checkout's folder. It therefore imports only the
standard library at the top, and `tests.bench` in the functions below is that of the checkout.
"""

import json
import subprocess
import sys
import time
from importlib import import_module
from pathlib import Path

ROOT = Path(__file__).parents[2]
TIMEOUT_S = 300
WARM_UP = ["run.duration_s=0.2"]


def measure_in(
    checkout: str | None, job: str, *arguments: object, environment: dict[str, str] | None = None
) -> dict[str, float]:
    """Return the figures of a function of `JOBS`. A `checkout` of None is this one."""
    python = Path(checkout, ".venv/bin/python").absolute() if checkout else sys.executable
    variables = [f"{name}={value}" for name, value in (environment or {}).items()]
    child = subprocess.run(
        ["env", "PYTHONPATH=.", *variables, python, "-P", __file__, job, *map(str, arguments)],
        cwd=checkout or ROOT,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    if child.returncode:
        raise RuntimeError(f"exit code {child.returncode}: {child.stderr.strip()}")
    return json.loads(child.stdout)


def _has_old_layout() -> bool:
    return Path("deploy/scenario_file").is_dir()


def _ticks(name: str, cpu_s: str) -> dict[str, float]:
    """Repeat whole in-process runs of a scenario for some CPU time.

    The result is a trajectory. In the old layout it is only the records, which favours that side.
    """
    if _has_old_layout():
        load = import_module("deploy.scenario_file.load").load
        run_twin = import_module("deploy.launch.twin").run_twin

        def run(scenario: object) -> int:
            return run_twin(scenario)[1].tick
    else:
        load = import_module("decmesh.scenario.load").load
        simulated = import_module("decmesh.recording.trajectory").simulated

        def run(scenario: object) -> int:
            return simulated(scenario).ticks

    run(load("paper", WARM_UP))
    scenario, ticks, started_s = load(name), 0, time.process_time()
    while not ticks or time.process_time() - started_s < float(cpu_s):
        ticks += run(scenario)
    return {"ticks_per_s": ticks / (time.process_time() - started_s)}


def _recorded_processes(warm_up: str, ticks: str) -> dict[str, float]:
    """Run the checkout's own benchmark of a recorded run in processes."""
    module = import_module(f"tests.bench.{'ours' if _has_old_layout() else 'decmesh_job'}")
    settings = import_module("tests.bench.registry").FULL
    return module.lockstep(settings._replace(warm_up=int(warm_up), ticks=int(ticks)), recorded=True)


JOBS = {"ticks": _ticks, "recorded-processes": _recorded_processes}

if __name__ == "__main__":
    print(json.dumps(JOBS[sys.argv[1]](*sys.argv[2:])))
