"""The CPU time of in-process runs of a ring, against that of the chain without its spare link.

A run includes its set-up and its warm-up ticks.
"""

from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from msgspec.structs import replace

from decmesh.scenario.load import load
from protocol.robot.scenario import Scenario, canonical
from tests.bench.hanging import hanging
from tests.bench.in_checkout import measure_in
from tests.bench.registry import Contender, Figures, Group, Settings

TICKS_PER_PAIR = 500
"""Converts `Settings.ticks` to a number of pairs of runs."""


def group(settings: Settings) -> Group:
    """Return the group that measures each chain, and the ring that joins its two ends."""
    chains = {name: load(name) for name in ("paper", "hardware")}
    chains["five boards"] = hanging(5, ticks=chains["paper"].run.ticks)
    contenders = [Contender(name, partial(_measure, settings, chains[name])) for name in chains]
    return Group("ring", "CPU time per tick, ring over chain (goal: at most 2)", contenders)


def _measure(settings: Settings, chain: Scenario) -> Figures:
    ring = replace(chain, spare_links=((0, len(chain.boards) - 1),))
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        paths = Path(folder, "chain.json"), Path(folder, "ring.json")
        for path, scenario in zip(paths, (chain, ring), strict=True):
            path.write_bytes(canonical(scenario))
        return measure_in(None, "ring", *paths, max(1, settings.ticks // TICKS_PER_PAIR))
