"""The cost of a run in a study and in a script, and that of further seeds without randomness.

Each figure is the CPU time of a whole command, including its imports, tables and figures.
"""

import subprocess
from functools import partial
from tempfile import TemporaryDirectory

from tests.bench import ticks
from tests.bench.commands import Checkout, checkouts_of, children_cpu_s
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

RUNS, RUN_TICKS, SEEDS = 200, 10_000, 50
LOOP = f"""
import decmesh
for seed in range(1, {RUNS} + 1):
    decmesh.run("lossy", seed=seed, follow_up=False).measures["leader_p99_ms"]
"""
STUDY, SCRIPT, MUJOCO = "study lossy", "decmesh.run", "MuJoCo RK4, PD loop in Python"
MANY_SEEDS, ONE_SEED = f"study paper, {SEEDS} seeds", "study paper, 1 seed"


def group(settings: Settings) -> Group:
    """Return the study against MuJoCo, the baseline and a script, and many seeds against one."""
    checkouts = checkouts_of(settings)
    own, lossy = checkouts[""], f"lossy --seeds {RUNS} --no-follow-up"
    mujoco_ticks = ticks.MUJOCO_TICKS_FACTOR * settings.ticks
    contenders = [
        *(
            Contender(STUDY + label, partial(_study, checkout, lossy, RUNS))
            for label, checkout in checkouts.items()
        ),
        Contender(MUJOCO, partial(ticks.mujoco_rate, "mujoco_rk4", mujoco_ticks)),
        Contender(SCRIPT, partial(_python, own, RUNS, "-c", LOOP)),
        Contender(MANY_SEEDS, partial(_study, own, f"paper --seeds {SEEDS}", SEEDS)),
        Contender(ONE_SEED, partial(_study, own, "paper --seeds 1", 1)),
    ]
    ratios = [
        Ratio(f"{STUDY}, of MuJoCo (goal: 2)", STUDY, MUJOCO, "ticks_per_s"),
        Ratio(f"{STUDY}, of baseline", STUDY, STUDY + BASELINE, "ticks_per_s"),
        Ratio(f"{SCRIPT}, of the study's time (goal: at most 1.5)", SCRIPT, STUDY, "cpu_s"),
        Ratio(f"{SEEDS} seeds, of the time of one (goal: 1)", MANY_SEEDS, ONE_SEED, "cpu_s"),
    ]
    return Group("runs", "The cost of a run in a study and in a script", contenders, ratios)


def _study(checkout: Checkout, arguments: str, runs: int) -> Figures:
    command = f"-m decmesh study {arguments} --workers 1 --out study"
    return _python(checkout, runs, *command.split())


def _python(checkout: Checkout, runs: int, *arguments: str) -> Figures:
    """Run in a new folder, so that no study resumes."""
    with TemporaryDirectory() as folder:
        began_s = children_cpu_s()
        subprocess.check_output([checkout.python, *arguments], cwd=folder)
        cpu_s = children_cpu_s() - began_s
    return {"cpu_s": cpu_s, "ticks_per_s": runs * RUN_TICKS / cpu_s}
