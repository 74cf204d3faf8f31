"""Process settings that affect performance without changing the frames that are sent.

switch_interval_s   how long a Python thread may hold the GIL while another waits
runtime             Zenoh's threads, in the format of ZENOH_RUNTIME
cores               core layout: "one", "plant-apart", "in-turn", "any", or "as-run" (the
                    pinning of `decmesh run` when there are fewer cores than roles)
batch               true: SCHED_BATCH, under which a woken process does not preempt others
realtime            true: SCHED_FIFO (needs privileges)
"""

import os
import sys
from typing import Any

from decmesh.isolation.machine import pin_to_core


def apply(options: dict[str, Any], role: int, roles: int) -> None:
    """Apply the options to this process. Its children inherit the affinity and policy."""
    if "runtime" in options:
        os.environ["ZENOH_RUNTIME"] = options["runtime"]
    if "switch_interval_s" in options:
        sys.setswitchinterval(options["switch_interval_s"])
    layout = options.get("cores", "any")
    if layout == "as-run":
        pin_to_core(0, role, roles)
    elif layout != "any":
        os.sched_setaffinity(0, cores(layout, role, sorted(os.sched_getaffinity(0))))
    if options.get("batch"):
        os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    if options.get("realtime"):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(10))


def cores(layout: str, role: int, available: list[int]) -> set[int]:
    """Return the cores of a role, chosen from the available ones. Role 0 is the plant."""
    first, rest = available[:1], available[1:] or available
    if layout == "one":
        return set(first)
    if layout == "in-turn":
        return {available[role % len(available)]}
    assert layout == "plant-apart", layout
    return set(first if role == 0 else rest)
