"""Measurements that run in the interpreter of any checkout, including older ones.

`measure_in` starts this file as a script in the checkout's folder. It therefore imports only the
standard library at the top, and `tests.bench` in the functions below is that of the checkout.
"""

import gc
import json
import resource
import subprocess
import sys
import time
import zlib
from collections.abc import Callable
from functools import partial
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from random import Random
from statistics import median
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any

ROOT = Path(__file__).parents[2]
TIMEOUT_S = 900
WARM_UP = ["run.duration_s=0.2"]
SAMPLED_CLAIMS = """
import runpy
from decmesh.tolerance.{package}claim_spaces import TimedSpace
import decmesh.tolerance.{package}claim_search as search
search.CLIMB_BATCHES = 0
required = TimedSpace.required
TimedSpace.required = lambda space: required(space)[::{stride}]
runpy.run_module("decmesh", run_name="__main__")
"""
"""The command line, with a sample of each claim's required runs, whose order is random."""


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


def _module(name: str, old_name: str) -> Any:
    return import_module(f"deploy.{old_name}" if _has_old_layout() else f"decmesh.{name}")


def _ticks(name: str, cpu_s: str, detail: str = "NUMBERS") -> dict[str, float]:
    """Measure whole in-process runs of a scenario, without and with building the trajectory."""
    simulated = _module("recording.trajectory", "recording.trajectory").simulated
    rates = {"ticks_per_s": _rate(partial(_run_ticks, detail=detail), name, float(cpu_s))}
    if detail == "NUMBERS":
        rates["trajectory_ticks_per_s"] = _rate(lambda s: simulated(s).ticks, name, float(cpu_s))
    return rates


def _trajectory(name: str, cpu_s: str) -> dict[str, float]:
    """Measure whole runs of step boards with their trajectory, once the libraries are built."""
    scenario = import_module("decmesh.scenario.load").load(name)
    build_board = import_module("module_agent.assembly").build_board
    import_module("decmesh.launch.twin").Twin(scenario, build_board)
    simulated = import_module("decmesh.recording.trajectory").simulated
    return {"trajectory_ticks_per_s": _rate(lambda s: simulated(s).ticks, name, float(cpu_s))}


def _hashed_runs(name: str, runs: str) -> dict[str, float]:
    """Measure whole runs with their trajectory, after one that builds the libraries."""
    scenario = import_module("decmesh.scenario.load").load(name)
    simulated = import_module("decmesh.recording.trajectory").simulated
    crc = zlib.crc32(simulated(scenario).state_sha256.encode())
    started_s = _children_cpu_s() + time.process_time()
    for _ in range(int(runs)):
        simulated(scenario)
    return {"cpu_s": _children_cpu_s() + time.process_time() - started_s, "outcomes_crc": crc}


def _ring(chain: str, ring: str, pairs: str) -> dict[str, float]:
    """Alternate whole runs of two scenarios, so that a change of the host's speed affects both."""
    scenarios = [*map(import_module("decmesh.scenario.load").load, (chain, ring))]

    def tick_us(scenario: Any) -> float:
        started_s = time.process_time()
        ticks = _run_ticks(scenario, "NUMBERS")
        return 1e6 * (time.process_time() - started_s) / ticks

    _warm_up, *times_us = ([*map(tick_us, scenarios)] for _ in range(1 + int(pairs)))
    return {
        "ring_ratio": median(ring_us / chain_us for chain_us, ring_us in times_us),
        "us_per_tick": median(ring_us for _, ring_us in times_us),
    }


def _children_cpu_s() -> float:
    gc.collect()  # A library's process counts once its board is freed.
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _rate(run: Callable[[Any], int], name: str, cpu_s: float) -> float:
    """Repeat a function that returns the ticks it ran, for at least `cpu_s` of CPU time."""
    load = _module("scenario.load", "scenario_file.load").load
    run(load("paper", WARM_UP))
    scenario, children_s, ticks, started_s = load(name), _children_cpu_s(), 0, time.process_time()
    while not ticks or time.process_time() - started_s < cpu_s:
        ticks += run(scenario)
    return ticks / (time.process_time() - started_s + _children_cpu_s() - children_s)


def _run_ticks(scenario: Any, detail: str) -> int:
    """Run all ticks and keep their results: blocks from the C loop, and records from Python."""
    twin_module = _module("launch.twin", "launch.twin")
    if not Path("deploy/decmesh/launch/native").is_dir():
        return twin_module.run_twin(scenario)[1].tick
    native = import_module("decmesh.launch.native.loop")
    twin = twin_module.Twin(scenario, import_module("module_agent.assembly").build_board)
    loop, plant, results = native.NativeLoop(twin), twin.lockstep.plant, []
    with twin_module.gc_disabled():
        while not plant.over:
            block = loop.advance(scenario.run.ticks - plant.tick, native.Detail[detail])
            results.append(block or twin.tick())
    return plant.tick


def _recorded_processes(warm_up: str, ticks: str, name: str = "paper") -> dict[str, float]:
    """Run the checkout's own benchmark of a recorded run in processes."""
    module = import_module(f"tests.bench.{'ours' if _has_old_layout() else 'decmesh_job'}")
    settings = import_module("tests.bench.registry").FULL
    settings = settings._replace(warm_up=int(warm_up), ticks=int(ticks))
    duration = f"run.duration_s={(settings.warm_up + settings.ticks) / 1000}"
    scenario = _module("scenario.load", "scenario_file.load").load(name, [duration])
    return module.lockstep(settings, recorded=True, scenario=scenario)


def _study(name: str, variation: str, seeds: str, *settings: str) -> dict[str, float]:
    """Measure a study without a gate, in one worker."""
    with TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "decmesh", "study", name, "--vary", variation]
        command += ["--seeds", seeds, "--workers", "1", "--out", f"{folder}/study"]
        command += [f"--set={setting}" for setting in settings]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return {"cpu_s": _children_cpu_s()}


def _passing_test(name: str, stride: str, *settings: str) -> dict[str, float]:
    """Measure a test in one worker, with every `stride`-th run of its claims. It must pass."""
    package = "searches." if Path("deploy/decmesh/tolerance/searches").is_dir() else ""
    program = SAMPLED_CLAIMS.format(package=package, stride=int(stride))
    with TemporaryDirectory() as folder:
        command = [sys.executable, "-c", program, "test", name, "--workers", "1"]
        command += ["--out", f"{folder}/test", *(f"--set={setting}" for setting in settings)]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return {"cpu_s": _children_cpu_s()}


def _allocator() -> Any:
    package = "isolation" if find_spec("decmesh.isolation") else "launch"
    return import_module(f"decmesh.{package}.allocator")


def _stress_sample(name: str, engine: str, count: str) -> dict[str, float]:
    """Measure seeded outages of a stress test, with their longer runs, in this process."""
    has_folders = find_spec("decmesh.tolerance.plans") is not None
    faults, runner, subjects, trial = (
        import_module(f"decmesh.tolerance.{module if has_folders else module.partition('.')[2]}")
        for module in ("plans.faults", "trials.runner", "plans.subject", "trials.trial")
    )
    _allocator().retain_freed_memory()
    source = import_module("decmesh.scenario.reading").read_scenario(name)
    source.tree["run"].update({"engine": engine} if engine else {})
    subject, random = subjects.Subject(source, 1.0), Random(1)

    def run(trials: Any, on_result: Any) -> list[Any]:
        results = []
        for each in trials:
            each.key() if has_folders else trial.TRIALS.key(each)
            results.append(each.evaluate() if has_folders else trial.run_trial(each))
            on_result(each, results[-1])
        return results

    plan_runner = runner.PlanRunner(subject, SimpleNamespace(run=run, complete=True), (), int)
    times = subject.start_times(plan_runner.run_fault_free().motion)
    # A whole test makes the fault-free follow-up only once, so it is not timed.
    arguments = [[faults.Plan(length="follow-up")], *([] if has_folders else [()])]
    (plan_runner._fault_free["follow-up"],) = plan_runner._run(*arguments)
    targets = faults.outage_targets(subject.scenario)
    further = faults.further_targets(subject.scenario, subject.longest_ticks)
    targets += [target for target in further if target.kind == "motor-off"]
    plans = []
    for target in random.choices(targets, k=int(count)):
        span = times.quantile(random.random()), random.choice([10, 100, 1000])
        plans.append(faults.Plan((faults.Fault(target, *span, *target.sensor_faults[:1]),)))
    started_s = time.process_time()
    outcomes = plan_runner.run(list(filter(subject.permits, plans)))
    cpu_s = time.process_time() - started_s
    compared = [
        ([str(problem.kind) for problem in each.problems], each.load, each.onset_tick, each.length)
        for each in outcomes
    ]
    return {"cpu_s": cpu_s, "outcomes_crc": zlib.crc32(repr(compared).encode())}


def trial_outcome(stored: dict[str, Any]) -> list[Any]:
    """Return the values that release 0.7.0 stores for a trial with faults and its longer runs."""
    fields = "ending reasons requirements elections failed_elections deviates recovered"
    numbers = "load onset_tick moves_from_tick holders_move_from_tick sway_rank"
    own = [*map(stored.get, fields.split()), *map(stored.get("numbers", {}).get, numbers.split())]
    return own + (trial_outcome(stored["longer"]) if "longer" in stored else [])


def _claim_trials(name: str, count: str, *settings: str) -> dict[str, float]:
    """Measure seeded outages as trials of a claim, from plan to outcome, in this process."""
    faults, runner, subjects = (
        import_module(f"decmesh.tolerance.{module}")
        for module in ("plans.faults", "trials.runner", "plans.subject")
    )
    allocator, msgspec = _allocator(), import_module("msgspec")
    allocator.retain_freed_memory()
    source = import_module("decmesh.scenario.reading").read_scenario(name)
    import_module("decmesh.scenario.load").resolved(source, settings)  # It edits the tables.
    subject, random, stored = subjects.Subject(source, 0.02), Random(1), []
    subject.lengths = subject.lengths._replace(is_claim=True)

    def run(trials: Any, on_result: Any) -> None:
        for trial in trials:
            allocator.free_finished_runs()
            trial.key()
            on_result(trial, result := trial.evaluate())
            stored.append(msgspec.json.encode(result))

    plan_runner = runner.PlanRunner(subject, SimpleNamespace(run=run, complete=True), (), int)
    times = subject.start_times(plan_runner.run_fault_free().motion)
    plan_runner.late_failure()  # A test makes its fault-free runs only once, so they are not timed.
    targets = faults.outage_targets(subject.scenario)
    further = faults.further_targets(subject.scenario, subject.longest_ticks)
    targets += [target for target in further if target.kind == "motor-off"]
    plans = []
    for target in random.choices(targets, k=int(count)):
        span = times.quantile(random.random()), random.randint(1, subject.longest_ticks)
        plans.append(faults.Plan((faults.Fault(target, *span, *target.sensor_faults[:1]),)))
    gc.freeze()  # As in a worker.
    started_s = time.process_time()
    plan_runner.run(list(filter(subject.permits, plans)))
    cpu_s = time.process_time() - started_s
    outcomes = [trial_outcome(json.loads(each)) for each in stored]
    return {"cpu_s": cpu_s, "outcomes_crc": zlib.crc32(repr(outcomes).encode())}


JOBS = {
    "claim-trials": _claim_trials,
    "stress-sample": _stress_sample,
    "study": _study,
    "passing-test": _passing_test,
    "ticks": _ticks,
    "ring": _ring,
    "trajectory": _trajectory,
    "hashed-runs": _hashed_runs,
    "recorded-processes": _recorded_processes,
}

if __name__ == "__main__":
    print(json.dumps(JOBS[sys.argv[1]](*sys.argv[2:])))
