"""In-memory spools for tests, built without files or processes.

`spool` runs the Python tick loop, so a test that replays it compares Python with C. Other tests can
use `native_spool`, which has the same records and is several times as fast.
"""

from functools import cache

from msgspec.structs import replace

from decmesh.scenario.load import load
from plant_server.session.record import TickRecord, TickWallTimes
from plant_server.spool.spool import Spool
from protocol.robot.scenario import LinkFaults, Scenario
from protocol.wire.timing import TickTiming, Timing
from tests.decmesh.native_runs import run_natively
from tests.decmesh.reference_runs import run_twin
from tests.realtime.robot import MS, Host, RealtimeRobot

SHORT = {
    "paper": ("run.duration_s=0.3",),
    "wireless": ("run.duration_s=0.3",),
    "bursty": ("run.duration_s=0.3",),
    "hotplug": ("event.0.at_s=0.1", "event.1.at_s=0.2", "run.duration_s=0.4"),
    "knee-out": ("event.0.at_s=0.1", "event.1.at_s=0.2", "run.duration_s=0.4"),
    "storm": (
        "event.0.at_s=0.05",
        "event.1.at_s=0.1",
        "event.2.at_s=0.15",
        "event.3.at_s=0.2",
        "event.4.at_s=0.25",
        "event.5.at_s=0.35",
        "run.duration_s=0.5",
    ),
    "two-arms": (
        (
            'event=[{do="cut",at_s=0.02,link="hip-left_shoulder",duration_s=0.05},'
            '{do="load",at_s=0.1,segment="right_forearm",mass_kg=1.0},'
            '{do="unplug",at_s=0.15,joint="hip"},{do="plug",at_s=0.2,joint="hip"}]'
        ),
        "run.duration_s=0.25",
    ),
}
"""Overrides that move each scenario's events early, so that a short run contains them all."""
FACTS = {"mode": "processes", "clock": 7, "fingerprint": "0123", "cpu_s": 1.5, "memory_kb": 2048}


@cache
def spool(name: str = "paper", *settings: str) -> Spool:
    """Return the spool of a short in-process run."""
    return run_to_spool(load(name, list(settings or SHORT[name])))


@cache
def native_spool(name: str = "paper", *settings: str) -> Spool:
    """Return the spool of a short run on the native tick loop."""
    return run_to_spool(load(name, list(settings or SHORT[name])), run_natively)


def run_to_spool(scenario: Scenario, run=run_twin) -> Spool:
    """Run a scenario in-process and return its spool."""
    ticks, outcome = run(scenario)
    walls: list[TickWallTimes | None] = [None] * len(ticks)
    return Spool(scenario, {"mode": "twin"}, ticks, walls, [], outcome, complete=True)


@cache
def realtime_spool(*settings: str) -> Spool:
    """Return the spool of a realtime run with a busy host, link faults and a replugged board."""
    mode = ["run.mode=realtime", "unattended.how=braked", *(settings or SHORT["hotplug"])]
    faults = (LinkFaults(1, 2, {"loss": 0.2, "corrupt": 0.1}),)
    scenario = replace(load("hotplug", mode), link_faults=faults)
    recorded = RealtimeRobot(scenario, Host(busy=0.05, busy_ns=12 * MS, loss=0.1)).spool()
    return recorded._replace(facts=FACTS, walls=[_walls(record) for record in recorded.ticks])


def bad_link(**parameters: float) -> Spool:
    """Return a short run with faults in both directions of the knee-hip link."""
    faults = LinkFaults(1, 2, parameters), LinkFaults(2, 1, parameters)
    return run_to_spool(replace(spool().scenario, link_faults=faults))


def timed(recorded: Spool) -> Spool:
    """Add synthetic wall times to a spool, as if processes had run one tick per millisecond."""
    return recorded._replace(
        facts=FACTS,
        walls=[_walls(record) for record in recorded.ticks],
        reports=[
            (board, _timing(recorded.ticks[first : first + 16], board))
            for first in range(0, len(recorded.ticks), 16)
            for board in range(len(recorded.ticks[0].answers))
        ],
    )


def opened_ns(tick: int) -> int:
    return 10**12 + tick * 10**6


def _walls(record: TickRecord) -> TickWallTimes:
    start = opened_ns(record.tick)
    answered = tuple(start + 500_000 + i if a else 0 for i, a in enumerate(record.answers))
    return TickWallTimes(start, answered, start + 600_000)


def _timing(records: list[TickRecord], board: int) -> Timing:
    ticks = tuple(
        TickTiming(at_us + 100, at_us + 200, at_us + 300, (at_us + 10, -1))
        for at_us in range(0, 1000 * len(records), 1000)
    )
    tick = records[0].tick
    return Timing(2**31 + 5, 1, tick, opened_ns(tick), 7, 1000 * (tick + 20), 30_720 + board, ticks)
