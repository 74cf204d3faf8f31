"""The CPU time and memory of `check`, `doctor` and the tutorial's claim, also in a script.

A script competes with one busy loop per core, because BLAS threads waste time only on a busy host.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial

from tests.bench.commands import Checkout, checkouts_of, children_cpu_s
from tests.bench.in_checkout import ROOT
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

SCRIPT_GOAL_S = 2
CABLES = """extends = "small.toml"
require = ["leader_max_ms <= 500"]
run.duration_s = 2.0
tolerate.cut = "1s"
network.spare_links = ["ankle-hip"]
"""
CHAIN = 'extends = "chain"\nbody.modules = 10\nrun.duration_s = 2.0\n'
COMMANDS = {
    "the tutorial's claim": "test cables.toml --workers 1",
    "20 modules under loss": "check chain --set body.modules=20 --set link.loss=0.1",
    "doctor": "doctor",
}
UNDOUBTED = {
    "test paper": "test paper --workers 1",
    "study lossy": "study lossy --seeds 20 --workers 1",
    "the tutorial's claim": COMMANDS["the tutorial's claim"],
}
CALLS = {"check ten.toml": "Scenario('ten.toml').check()", "test ten.toml": "test('ten.toml')"}


def group(settings: Settings) -> Group:
    """Return the commands against the baseline, and the scripts against the commands."""
    checkouts, contenders, ratios = checkouts_of(settings), [], []
    for name, command in COMMANDS.items():
        for label, checkout in checkouts.items():
            contenders.append(Contender(name + label, partial(_command, checkout, command)))
        pair = name, name + BASELINE
        ratios += [
            Ratio(f"{name}, speed-up", *pair, "cpu_s", inverted=True),
            Ratio(f"{name}, of baseline's memory", *pair, "peak_mb"),
        ]
    own = checkouts[""]
    (own.folder / "ten.toml").write_text(CHAIN)
    for command, call in CALLS.items():
        script = [own.python, "-c", f"import decmesh; decmesh.{call}"]
        run_script = partial(subprocess.check_output, script, cwd=own.folder)
        contenders += [
            Contender(command, partial(_on_busy_host, partial(own.timed, command))),
            Contender(call, partial(_on_busy_host, run_script)),
        ]
        label = f"{call} over the command (goal: at most {SCRIPT_GOAL_S} s more)"
        ratios.append(Ratio(label, call, command, "cpu_s"))
    return Group("checks", "Checks and the tutorial's claim", contenders, ratios)


def verdicts_group(settings: Settings) -> Group:
    """Return commands whose robots are not doubted."""
    checkouts, contenders, ratios = checkouts_of(settings), [], []
    for name, command in UNDOUBTED.items():
        for label, checkout in checkouts.items():
            contenders.append(Contender(name + label, partial(_command, checkout, command)))
        ratios.append(Ratio(f"{name}, of baseline's CPU time", name, name + BASELINE, "cpu_s"))
    return Group("undoubted", "Verdicts that need no repeat without faults", contenders, ratios)


def _command(checkout: Checkout, command: str) -> Figures:
    if not (checkout.folder / "small.toml").exists():
        shutil.copy(ROOT / "deploy/examples/small.urdf", checkout.folder)
        checkout.timed("import small.urdf --out small.toml")
        (checkout.folder / "cables.toml").write_text(CABLES)
    began_s = children_cpu_s()
    return checkout.peak(command, 0) | {"cpu_s": children_cpu_s() - began_s}


def _on_busy_host(work: Callable[[], object]) -> Figures:
    with ExitStack() as loops:
        for _ in os.sched_getaffinity(0):
            loop = loops.enter_context(subprocess.Popen([sys.executable, "-c", "while True: pass"]))
            loops.callback(loop.kill)
        began_s = children_cpu_s()
        work()
        return {"cpu_s": children_cpu_s() - began_s}  # The loops count only after they have ended.
