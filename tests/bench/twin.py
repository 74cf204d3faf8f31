"""Benchmarks of the in-process run, including the encoding and decoding of frames."""

import time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from decmesh.launch.twin import BoardFactory, Twin
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from plant_server.spool.spool import SpoolWriter
from protocol.wire.frames import LinkFrame, Observation, TorqueFrame, decode, encode
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

IN_PYTHON = "twin, boards in Python"
IN_C = "twin, boards in C"
PORTABLE = "twin, boards in C, portable arithmetic"
FREE_FOOT = "twin, boards in C, MuJoCo"
RECORDED = "twin, boards in C, recorded"
FRAMES = "its frames alone, each encoded and decoded once"


def group(settings: Settings) -> Group:
    """Return the group that runs three boards on one core."""
    return Group(
        "twin",
        "plant and 3 boards in one process, ticks per second of CPU time",
        [
            Contender(IN_PYTHON, partial(in_twin, settings, assemble)),
            Contender(IN_C, partial(in_twin, settings, build_board)),
            Contender(PORTABLE, partial(in_twin, settings, build_board, "run.arithmetic=portable")),
            Contender(FREE_FOOT, partial(in_twin, settings, build_board, "run.engine=mujoco")),
            Contender(RECORDED, partial(recorded, settings)),
            Contender(FRAMES, partial(frames_alone, settings)),
        ],
        [
            Ratio("twin, of its frames alone", IN_PYTHON, FRAMES, "ticks_per_s"),
            Ratio("twin, boards in C, of in Python", IN_C, IN_PYTHON, "ticks_per_s"),
            Ratio("twin, portable arithmetic, of libm", PORTABLE, IN_C, "ticks_per_s"),
            Ratio("twin, MuJoCo, of the built-in engine", FREE_FOOT, IN_C, "ticks_per_s"),
            Ratio("twin, recorded, of not recorded", RECORDED, IN_C, "ticks_per_s"),
        ],
    )


def frames_alone(settings: Settings) -> Figures:
    """Measure the rate of ticks that only encode and decode their ten frames."""
    twin = Twin(load("paper"))
    while twin.lockstep.plant.tick < settings.warm_up:
        twin.tick()
    twin.lockstep.plant.begin()
    kinds: list[tuple[type[Observation | LinkFrame | TorqueFrame], bytes]] = []
    for index, payload in twin.lockstep.open():
        board = twin.boards[index]
        assert board is not None
        actuation = board.tick(board.decode_next(payload))
        kinds += [(Observation, payload), (TorqueFrame, actuation.torque)]
        kinds += ((LinkFrame, link) for link in actuation.links)
    frames = [(kind, decode(kind, payload)) for kind, payload in kinds]
    started_s = time.process_time()
    for _ in range(settings.ticks):
        for kind, frame in frames:
            decode(kind, encode(frame))
    return {"ticks_per_s": settings.ticks / (time.process_time() - started_s)}


def in_twin(settings: Settings, factory: BoardFactory, *overrides: str) -> Figures:
    """Measure the tick rate of an in-process run after the untimed ticks."""
    duration_s = (settings.warm_up + settings.ticks) / 1000
    scenario = load("paper", [f"run.duration_s={duration_s}", *overrides])
    started_s = 0.0
    for record in Twin(scenario, factory).run():
        if record.tick == settings.warm_up:
            started_s = time.process_time()
    ticks = settings.ticks - 1  # The first tick has finished when the clock starts.
    return {"ticks_per_s": ticks / (time.process_time() - started_s)}


def recorded(settings: Settings) -> Figures:
    """Measure the tick rate with every tick written to a spool, as in `decmesh run --twin`."""
    scenario = load("paper", [f"run.duration_s={(settings.warm_up + settings.ticks) / 1000}"])
    started_s = 0.0
    with (
        TemporaryDirectory(prefix="decmesh-bench-") as folder,
        SpoolWriter(Path(folder, "run.spool"), scenario) as spool,
    ):
        for record in Twin(scenario, build_board).run():
            spool.append(record, None)
            if record.tick == settings.warm_up:
                started_s = time.process_time()
        return {"ticks_per_s": (settings.ticks - 1) / (time.process_time() - started_s)}
