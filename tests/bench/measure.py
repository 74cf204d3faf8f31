"""Measures the contenders of a group, interleaved and repeatedly, and logs each result."""

import os
import time
from collections.abc import Callable

from tests.bench.children import UnavailableError
from tests.bench.registry import Contender, Group, kind_of
from tests.bench.results import Entry, GroupResult

FAILURES_MAX = 2
"""Number of failures after which a contender is dropped."""

Log = Callable[[str], None]


def measure(group: Group, repeats: int, log: Log) -> GroupResult:
    """Measure a group. Contenders that are unavailable or keep failing are listed as missing."""
    result = GroupResult(group.title, load=[os.getloadavg()[0]])
    started = time.perf_counter()
    failures: dict[str, int] = {}
    for round_ in range(repeats):
        for contender in group.contenders:
            if contender.name not in result.missing:
                log(f"{group.name} {round_ + 1}/{repeats}: {contender.name}")
                _measure_once(contender, round_, result, failures, log)
    result.compute_ratios(group.ratios)
    result.load.append(os.getloadavg()[0])
    result.seconds = time.perf_counter() - started
    return result


def _measure_once(
    contender: Contender, round_: int, result: GroupResult, failures: dict[str, int], log: Log
) -> None:
    try:
        figures = contender.measure()
    except UnavailableError as error:
        result.missing[contender.name] = str(error)
        log(f"  skipped, {error}")
        return
    except Exception as error:  # noqa: BLE001 - keep the other results whatever the error.
        failures[contender.name] = failures.get(contender.name, 0) + 1
        log(f"  failed, {error!r}")
        if failures[contender.name] == FAILURES_MAX:
            result.missing[contender.name] = f"failed: {error!r}"
            result.entries.pop(contender.name, None)
        return
    result.entries.setdefault(contender.name, Entry()).repeats[round_] = figures
    name, value = next(iter(figures.items()))
    kind = kind_of(name)
    log(f"  {value:,.{kind.decimals}f} {kind.label}")
