"""The effect of single settings: each run with a changed setting follows a run without it.

Both runs of a ratio therefore see the same machine load. The settings are described in
`tests.bench.knobs` and `tests.bench.peers.bare_zenoh`.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from protocol.wire.wiring import RUNTIME_THREADS
from tests.bench.decmesh_job import lockstep
from tests.bench.registry import Contender, Figures, Group, Settings
from tests.bench.systems import ZENOH_TUNED, run_job

Measure = Callable[[dict[str, Any]], Figures]
ONE_RUNTIME = (
    "(rx:(worker_threads:{}),net:(handover:rx),acc:(handover:rx),"
    "app:(handover:rx),tx:(handover:rx))"
)
PROCESS: dict[str, dict[str, Any]] = {
    "all on one core": {"cores": "one"},
    "plant on one core, boards on the other": {"cores": "plant-apart"},
    "roles on cores in turn": {"cores": "in-turn"},
    "roles on any core": {"cores": "any"},
    "SCHED_BATCH": {"batch": True},
    "SCHED_BATCH, all on one core": {"batch": True, "cores": "one"},
    "SCHED_FIFO": {"realtime": True},
    "SCHED_FIFO, all on one core": {"realtime": True, "cores": "one"},
    "GIL switch interval 0.1 ms": {"switch_interval_s": 1e-4},
    "GIL switch interval 50 ms": {"switch_interval_s": 0.05},
}
TRANSPORT: dict[str, dict[str, Any]] = {
    "Zenoh's own runtime threads": {"runtime": "()"},
    "one runtime, one thread": {"runtime": ONE_RUNTIME.format(1)},
    "one runtime, two threads": {"runtime": ONE_RUNTIME.format(2)},
    "two threads, and one that sends to tools": {"runtime": RUNTIME_THREADS},
    "one runtime, two threads, unixsock-stream": {
        "runtime": ONE_RUNTIME.format(2),
        "link": "unixsock-stream",
    },
    "without lowlatency": {"lowlatency": False},
    "unixsock-stream": {"link": "unixsock-stream"},
}
BARE: dict[str, dict[str, Any]] = {
    "callback into a queue": {"hear": "queue"},
    "not express": {"express": False},
    "observations in one put": {"observations": "one"},
    "a board's frames in one put": {"boards": "one"},
    "both in one put": {"observations": "one", "boards": "one"},
}


def bare_zenoh_group(settings: Settings) -> Group:
    """Return the group that changes one setting at a time in tuned bare Zenoh."""

    def measure(options: dict[str, Any]) -> Figures:
        return run_job(ZENOH_TUNED, warm_up=settings.warm_up, ticks=settings.ticks, options=options)

    return _group(
        "knobs-bare",
        "bare Zenoh, one knob turned, ticks/s of those without",
        measure,
        PROCESS | TRANSPORT | BARE,
    )


def decmesh_group(settings: Settings) -> Group:
    """Return the group that changes one setting at a time in decmesh, without recording."""

    def measure(options: dict[str, Any]) -> Figures:
        return lockstep(settings, recorded=False, options=options)

    return _group(
        "knobs", "decmesh, one knob turned, ticks/s of those without", measure, PROCESS | TRANSPORT
    )


def _group(name: str, title: str, measure: Measure, knobs: dict[str, dict[str, Any]]) -> Group:
    def against_baseline(options: dict[str, Any]) -> Figures:
        baseline, changed = measure({}), measure(options)
        return {"ratio": changed["ticks_per_s"] / baseline["ticks_per_s"], **changed}

    return Group(
        name,
        title,
        [Contender(knob, partial(against_baseline, options)) for knob, options in knobs.items()],
    )
