"""Whole commands with all their files, as shares of the time that a baseline checkout takes."""

from functools import partial

from module_agent.step.templates import TWO_LEGS, write_template
from tests.bench.commands import Checkout, checkouts_of
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

PAPER, STEP_BOARDS = "paper", "two-legged step boards"
RUN_LEGS = "run legs/robot.toml --twin"


def group(settings: Settings) -> Group:
    """Return both commands, and their shares of the baseline's wall and CPU time."""
    measures = {PAPER: partial(Checkout.timed, command=PAPER), STEP_BOARDS: _step_boards}
    checkouts = checkouts_of(settings)
    contenders = [
        Contender(name + label, partial(measure, checkout))
        for name, measure in measures.items()
        for label, checkout in checkouts.items()
    ]
    ratios = []
    for name in measures if settings.baseline else ():
        ratios.append(Ratio(f"{name}, of baseline's wall time", name, name + BASELINE, "seconds"))
        ratios.append(Ratio(f"{name}, of baseline's CPU time", name, name + BASELINE, "cpu_s"))
    return Group("recorded", "whole commands with all their files, s", contenders, ratios)


def _step_boards(checkout: Checkout) -> Figures:
    """Time the template for two legs. A short run first fills the caches of builds and bytecode."""
    if not (folder := checkout.folder / "legs").exists():
        write_template(TWO_LEGS, folder)
        checkout.timed_ticks(f"{RUN_LEGS} --set run.duration_s=0.01")
    return checkout.timed_ticks(RUN_LEGS)
