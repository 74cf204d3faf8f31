"""Random runs, and the timeline of a robot that is still writing their spool."""

import json
from random import Random

import msgspec

from decmesh.live.live_timeline import LiveTimeline
from decmesh.live.server import Request
from plant_server.spool import spool as spool_module
from plant_server.spool.spool import SpoolWriter
from tests.decmesh.spools import native_spool

JOINTS = "ankle", "knee", "hip"
LINKS = "ankle-knee", "knee-hip", "all"
ELECTIONS = [
    ("election.protocol=quorum", "election.timer=gossip"),
    (),
    ("election.protocol=quorum",),
    ("election.timer=free", "board.hip.clock.offset_ms=7"),
    ("election.protocol=event-triggered",),
    ("election.incomplete=keep-last",),
    ("election.timer=gossip", "board.knee.clock.offset_ms=30"),
]


def random_faults(seed, duration_s=0.4, calm_s=0.0):
    """Return the spool of a run with one to three faults. The seed also selects the election.

    The run continues for `calm_s` after `duration_s`.
    """
    rng = Random(seed)
    faults = [
        f'do="unplug", joint="{rng.choice(JOINTS)}"',
        f'do="cut", link="{rng.choice(LINKS)}"',
        f'do="faults", link="{rng.choice(LINKS)}", loss={rng.choice([0.2, 0.6])}',
        f'do="faults", link="{rng.choice(LINKS)}", delay_ms={rng.choice([1, 4])}',
    ]
    events = (
        f"{{at_s={rng.randrange(round(700 * duration_s)) / 1e3}, {fault},"
        f" duration_s={rng.randint(5, 150) / 1e3}}}"
        for fault in rng.sample(faults, rng.randint(1, 3))
    )
    return native_spool(
        "paper",
        f"run.duration_s={duration_s + calm_s}",
        f"run.seed={seed}",
        f"election.period_s={rng.choice([0.03, 0.05])}",
        "unattended.how=braked",
        *ELECTIONS[seed % len(ELECTIONS)],
        f"event=[{', '.join(events)}]",
    )


def events_of(source):
    return [(record.tick, event) for record in source.ticks for event in record.events]


def get(routes, name, **numbers):
    """Return the reply of a route as the page gets it."""
    request = Request({key.rstrip("_"): value for key, value in numbers.items()})
    return json.loads(msgspec.json.encode(routes[f"GET {name}"](request)))


def growing_timeline(source, folder, monkeypatch, chunk_bytes=6000):
    """Write a spool in unaligned steps, and yield its one `LiveTimeline` after each."""
    monkeypatch.setattr(spool_module, "CHUNK_BYTES", chunk_bytes)
    with SpoolWriter(folder / "whole", source.scenario) as writer:
        for record in source.ticks:
            writer.append(record, None)
    data, path = (folder / "whole").read_bytes(), folder / "run.spool"
    timeline, step = LiveTimeline(path), chunk_bytes - 999
    with path.open("wb", buffering=0) as file:
        for start in range(0, len(data), step):
            file.write(data[start : start + step])
            yield timeline
