"""Recorded chains in separate processes, through `decmesh run`, against bare Zenoh."""

import json
import subprocess
from functools import partial

from tests.bench.commands import Checkout, checkouts_of
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings
from tests.bench.systems import ZENOH_TUNED, run_job

BOARDS = (8, 20, 30)
GOAL = 0.80
PRINT_CHAIN = """
from decmesh.bodies.chain_file import chain_text, scaled_chain
print(chain_text(scaled_chain({boards}, mass_kg=80.0, height_m=1.8, parts="ideal")))
"""
"""Each checkout writes its own file, because a baseline may not know every key of this one."""


def group(settings: Settings) -> Group:
    """Return each chain beside the reference workload with as many boards."""
    bare_job = partial(run_job, ZENOH_TUNED, warm_up=settings.warm_up, ticks=settings.ticks)
    contenders, ratios = [], []
    for boards in BOARDS:
        chain, bare = f"chain of {boards}", f"bare Zenoh, pinned, {boards} boards"
        contenders += [
            Contender(chain + suffix, partial(_recorded_chain, checkout, boards, settings.ticks))
            for suffix, checkout in checkouts_of(settings).items()
        ]
        contenders.append(Contender(bare, partial(bare_job, boards=boards)))
        label = f"{chain}, of bare Zenoh (goal: {GOAL:.2f})"
        ratios.append(Ratio(label, chain, bare, "ticks_per_s"))
        if settings.baseline:
            ratios.append(Ratio(f"{chain}, of baseline", chain, chain + BASELINE, "ticks_per_s"))
    return Group("chains", "recorded chains, a process per board, ticks/s", contenders, ratios)


def _recorded_chain(checkout: Checkout, boards: int, ticks: int) -> Figures:
    command = checkout.python, "-c", PRINT_CHAIN.format(boards=boards)
    with (checkout.folder / "chain.toml").open("w") as file:
        subprocess.run(command, stdout=file, cwd=checkout.folder, check=True)
    checkout.timed_ticks(f"run chain.toml --duration {ticks}ms")
    summary = json.loads((checkout.folder / "run" / "summary.json").read_bytes())
    return {"ticks_per_s": summary["ticks_per_s"]}
