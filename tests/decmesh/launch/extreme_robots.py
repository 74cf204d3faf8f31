"""Random scenarios in which a few numbers are as small or as large as validation allows."""

from collections.abc import Iterator
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from random import Random
from typing import Any

from pydantic import BaseModel

from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.schema.tables import ScenarioTable
from protocol.robot.scenario import Scenario, ScenarioError
from tests.decmesh.launch.random_robots import Table, random_tables

KeyPath = tuple[str | int, ...]
TINY = (5e-324, 1e-310, 1e-300, 1e-160, 1e-30, 1e-9, 1e-6, 1e-3)
HUGE = (1.7e308, 1e12, 1e9, 1e6, 1e5, 1e4, 1e3, 100.0)
TICKS, SUBSTEPS_MAX = 40, 8
TIMES = ("duration_s", "at_s", "lumped_delay_ms", "tick_ms")
"""Keys that would only make a run long, or its events late."""


def extreme_scenario(seed: int) -> tuple[Scenario, dict[KeyPath, float]]:
    """Return a valid scenario, and its extreme values by key."""
    rng, scenario = Random(seed), None
    while scenario is None:
        tables = random_tables(rng)
        tables["run"]["duration_s"] = TICKS / 1000
        for event in tables["event"]:
            event["at_s"] = round(event["at_s"] / 8, 3)
        scenario = _valid(tables)
    keys, changes = list(_number_keys(ScenarioTable.model_validate(tables), tables)), {}
    names = sorted({str(key[-1]) for key in keys})
    for name in rng.sample(names, rng.choice((4, 8, 16, 24))):
        key = rng.choice([key for key in keys if key[-1] == name])
        values, sign = rng.choice((TINY, HUGE)), rng.choice((1.0, 1.0, -1.0))
        for size in values[rng.choice((0, 0, 1, 1, 2, 3, 4)) :]:
            changed = _with_value(tables, key, value := sign * size)
            if valid := _valid(changed):
                tables, scenario, changes[key] = changed, valid, value
                break
            sign = 1.0
    return scenario, changes


def _valid(tables: Table) -> Scenario | None:
    with suppress(ScenarioError):
        scenario = resolved(WrittenScenario(Path("extreme.toml"), deepcopy(tables), []))
        return scenario if scenario.run.substeps <= SUBSTEPS_MAX else None
    return None


def _number_keys(value: Any, written: Any, path: KeyPath = ()) -> Iterator[KeyPath]:
    """Yield every key that takes a real number, whether it is written or has a default."""
    if isinstance(value, BaseModel):
        for name, field in type(value).model_fields.items():
            inner, key = getattr(value, name), field.alias or name
            if isinstance(inner, float) or (inner is None and "float" in str(field.annotation)):
                if key not in TIMES:
                    yield (*path, key)
            elif isinstance(written, dict):
                yield from _number_keys(inner, written.get(key, {}), (*path, key))
    elif isinstance(value, list) and isinstance(written, list):
        for index, (item, entry) in enumerate(zip(value, written, strict=True)):
            yield from _number_keys(item, entry, (*path, index))


def _with_value(tables: Table, key: KeyPath, value: float) -> Table:
    table: Any = (changed := deepcopy(tables))
    for part in key[:-1]:
        table = table[part] if isinstance(part, int) else table.setdefault(part, {})
    table[key[-1]] = value
    return changed
