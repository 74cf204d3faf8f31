"""The CPU time of a search for the longest unplug of a chain, and of a test of unplug claims."""

from functools import partial

from tests.bench.commands import Checkout, checkouts_of
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

CHAIN = 'extends = "chain"\nbody.modules = {modules}\nrun.duration_s = 3.0\n'
CLAIMS = '[tolerate]\nunplug = "5s"\n'
"""The table that `stress --rows unplug --longest 5s` suggests for four joints. It covers each."""
FILES = {"five.toml": CHAIN.format(modules=5), "four.toml": CHAIN.format(modules=4) + CLAIMS}
GOALS = {"stress five.toml --rows unplug --longest 5s": 1.6, "test four.toml": 2}
"""Each command, and the goal for its speed-up over 0.19.0."""


def group(settings: Settings) -> Group:
    """Return each command, and its speed-up over the baseline if there is one."""
    checkouts = checkouts_of(settings)
    contenders = [
        Contender(command + label, partial(_timed, checkout, command))
        for command in GOALS
        for label, checkout in checkouts.items()
    ]
    ratios = [
        Ratio(f"{name}, speed-up (goal: {goal})", name, name + BASELINE, "cpu_s", inverted=True)
        for name, goal in GOALS.items()
    ]
    return Group("unplugs", "A search for unplugs, and a test of their claims", contenders, ratios)


def _timed(checkout: Checkout, command: str) -> Figures:
    for name, text in FILES.items():
        (checkout.folder / name).write_text(text)
    return checkout.timed(command)
