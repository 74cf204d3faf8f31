"""Random in-process runs with all that can shift a link command or void a frame.

Their built-in boards stand for correct external programs.
"""

from random import Random

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from plant_server.spool.spool import Spool
from protocol.robot.body_changes import Load
from protocol.robot.events import LinkChange, LinkRepair, Plug, ReferenceChange, Unplug
from protocol.robot.structure import all_pairs
from tests.decmesh.launch.random_robots import random_scenario

FAULTS = (
    {"cut": 1.0},
    {"cut": 0.0},
    {"loss": 0.5},
    {"corrupt": 0.3},
    {"burst_start": 0.2, "burst_end": 0.1},
    {"delay_ticks": 31.0, "jitter_ticks": 31.0},
    {"delay_ticks": 1.0, "jitter_ticks": 0.0},
    {"jitter_ticks": 3.0, "duplicate": 0.3, "reorder": 0.3},
)


def on_bus(seed):
    """Return a robot whose hip has three neighbours, on a bus that delays or drops frames."""
    rng = Random(seed)
    bus = (
        f'bus={{kind="can-fd", every_ticks={rng.randint(1, 6)}, queue_frames={rng.randint(2, 8)}}}'
    )
    return load(
        "two-arms",
        [
            bus,
            f"run.link_frame={rng.choice(('full', 'compact'))}",
            "run.duration_s=0.3",
            f"run.seed={seed}",
        ],
    )


def with_socket(seed):
    events = [
        f'{{at_s={at_s}, do="plug", joint="neck", module="head"}},'
        f' {{at_s={at_s + 0.01}, do="load", segment="neck", mass_kg=0.5, point_m=0.05}},'
        f' {{at_s={at_s + 0.06}, do="unplug", joint="neck"}}'
        for at_s in (0.02, 0.12, 0.22)
    ]
    settings = f"event=[{', '.join(events)}]", "run.duration_s=0.3", f"run.seed={seed}"
    return load("add-module", [*settings])


ROBOTS = {
    "planar": random_scenario,
    "ring": lambda seed: random_scenario(seed, spare_links=True),
    "two legs": lambda seed: random_scenario(seed, legs=2, spare_links=seed % 3 == 0),
    "bus": on_bus,
    "socket": with_socket,
}


def disturbed_run(scenario, seed):
    """Run with live commands, waived frames and boards that die within a tick.

    With an odd seed, each waived frame arrives just before the waiver, and so is still used.
    """
    rng, twin = Random(seed), Twin(scenario, build_board)
    lockstep, plant, records = twin.lockstep, twin.lockstep.plant, []
    while not plant.over:
        if rng.random() < 0.1:
            plant.command_queue.add(plant.tick, _live_command(rng, scenario))
        twin.apply_hotplug(twin.plug)
        for board, firmware in enumerate(twin.boards):
            if firmware is None and not plant.sockets.is_empty(board) and rng.random() < 0.2:
                twin.plug(board)
        for board, payload in list(lockstep.open()):
            observation = payload
            if rng.random() < 0.003:
                twin.remove(board, "died")
                continue
            if scenario.adjacency[board] and rng.random() < 0.003:
                waived = lockstep.waive_frame(rng.choice(scenario.adjacency[board]), board)
                observation = payload if seed % 2 else waived
            twin.boards[board].observe(observation)
            actuation = twin.boards[board].run_tick()
            twin.submit_actuation(board, actuation)
            twin.deliver_frames(board, actuation.links)
        records.append(lockstep.close())
    walls, outcome = [None] * len(records), plant.outcome(0.0)
    return Spool(scenario, {}, records, walls, [], outcome, complete=True)


def _live_command(rng, scenario):
    board, pairs = rng.randrange(len(scenario.boards)), list(all_pairs(scenario.adjacency))
    some = tuple(rng.sample(pairs, rng.randint(0, len(pairs))))
    return rng.choice(
        [
            *(LinkChange(some, changes) for changes in rng.sample(FAULTS, 5)),
            *[LinkRepair(some)] * 3,
            ReferenceChange(board, rng.choice((0.0, 0.01))),
            *[Load(board, rng.choice((0.5, -0.5)), 0.1, 0.0)] * (not scenario.has_two_legs),
            rng.choice((Unplug(board), Plug(board))),
        ]
    )
