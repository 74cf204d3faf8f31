"""Benchmarks of the in-process run, including the encoding and decoding of frames."""

import time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, cast

import numpy as np

from decmesh.launch.twin import BoardFactory, Twin
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from plant_server.session.config import plant_config
from plant_server.session.engines import simulated_body
from plant_server.spool.spool import SpoolWriter
from protocol.wire.frames import LinkFrame, Observation, TorqueFrame, decode, encode
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

IN_PYTHON = "twin, boards in Python"
IN_C = "twin, boards in C"
PORTABLE = "twin, boards in C, portable arithmetic"
FREE_FOOT = "twin, boards in C, MuJoCo"
RECORDED = "twin, boards in C, recorded"
BIPED = "biped, 12 boards, native loop"
MUJOCO_ALONE = "its MuJoCo model alone, without sensors"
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
            Contender(BIPED, partial(biped, settings)),
            Contender(MUJOCO_ALONE, partial(mujoco_alone, settings)),
        ],
        [
            Ratio("twin, of its frames alone", IN_PYTHON, FRAMES, "ticks_per_s"),
            Ratio("twin, boards in C, of in Python", IN_C, IN_PYTHON, "ticks_per_s"),
            Ratio("twin, portable arithmetic, of libm", PORTABLE, IN_C, "ticks_per_s"),
            Ratio("twin, MuJoCo, of the built-in engine", FREE_FOOT, IN_C, "ticks_per_s"),
            Ratio("twin, recorded, of not recorded", RECORDED, IN_C, "ticks_per_s"),
            Ratio(
                "biped, CPU time of mj_step's (goal: at most 3)",
                BIPED,
                MUJOCO_ALONE,
                "ticks_per_s",
                inverted=True,
            ),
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


def biped(settings: Settings) -> Figures:
    """Measure the tick rate of a whole run with two legs, including the set-up."""
    scenario = load("biped", [f"run.duration_s={settings.ticks / 1000}"])
    simulated(load("biped", ["run.duration_s=0.01", "event=[]"]))  # Imports MuJoCo.
    started_s = time.process_time()
    ticks = simulated(scenario).ticks
    return {"ticks_per_s": ticks / (time.process_time() - started_s)}


def mujoco_alone(settings: Settings) -> Figures:
    """Measure the rate of `mj_step` with the model and the torques of that run."""
    import mujoco  # noqa: PLC0415 - may be missing

    scenario = load("biped", [f"run.duration_s={settings.ticks / 1000}"])
    run, body = simulated(scenario), cast("Any", simulated_body(plant_config(scenario)))
    model, data = body.model._model, body.model._data
    model.opt.disableflags |= mujoco.mjtDisableBit.mjDSBL_SENSOR.value
    forces, applied = np.zeros((run.ticks, model.nv)), data.qfrc_applied
    forces[:, body.model.joints] = run.torques_nm
    started_s = time.process_time()
    for row in forces:
        applied[:] = row
        mujoco.mj_step(model, data)
    elapsed_s = time.process_time() - started_s
    assert np.allclose(body.model.positions[body.model.joints], run.angles_rad[-1])
    return {"ticks_per_s": run.ticks / elapsed_s}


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
