"""The motion of the support follows from the commands and appears in every output of a run."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.metrics.injected.event_timeline import event_entries, timeline
from decmesh.recording.support_motion import SupportState, support_motion
from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from plant_server.body.body import Body
from plant_server.session.record import TickRecord
from protocol.robot.events import Push
from tests.decmesh.recordings import read_back, run
from tests.decmesh.spools import spool
from tests.recorded import recorded_trajectory, tables

EVENTS = (
    "event=[{at_s=0.1, do='tilt', peak_to_peak_deg=2, stimulus={kind='prts', state_s=0.02}},"
    "{at_s=0.1, do='translation', peak_to_peak_m=0.02, stimulus={kind='ramp', out_s=0.3}},"
    "{at_s=0.9, do='tilt', peak_to_peak_deg=1, stimulus={kind='raised-cosine', out_s=0.2}},"
    "{at_s=1.0, do='wrench', segment='trunk', up_n=20, stimulus={kind='ramp', out_s=0.1}}]"
)
SETTINGS = ("run.duration_s=1.5", EVENTS)


def state(body: Body) -> SupportState:
    support = body.support
    return SupportState(
        support.tilt_rad, support.tilt_rad_s, support.translation_m, support.translation_m_s
    )


@pytest.mark.slow
def test_support_motion_is_bit_identical_to_the_plants() -> None:
    scenario = load("paper", list(SETTINGS))
    twin, states = Twin(scenario), []
    body = twin.lockstep.plant.body
    records: list[TickRecord] = []
    while not twin.lockstep.plant.over:
        if twin.lockstep.plant.tick >= 0:
            states.append(state(body))
        records.append(twin.tick())
    motion = trajectory(scenario, records, twin.lockstep.plant.outcome(1.0))
    assert motion.support is not None
    assert motion.support.tolist() == [*map(list, states), list(state(body))]
    assert motion.orientations_rad[-1] == pytest.approx(body.orientations_rad(), abs=1e-12)
    rates = [body.orientation(link)[1] for link in range(body.chain.size)]
    assert motion.orientation_rates_rad_s[-1] == pytest.approx(rates, abs=1e-12)


@pytest.mark.slow
def test_recording_and_export_contain_the_support() -> None:
    records = spool("paper", *SETTINGS)
    written, restored = recorded_trajectory(records), read_back(records)
    support = restored.trajectory.support
    assert support is not None
    assert written.support is not None
    assert support.tolist() == written.support.tolist()
    columns = tables(restored)["ticks"]
    assert columns["support_tilt_rad"].tolist() == support[:-1, 0].tolist()
    assert columns["support_translation_m"].max() == pytest.approx(0.02)
    thetas = columns["ankle_angle_rad"] + columns["support_tilt_rad"]
    assert columns["shank_orientation_rad"] == pytest.approx(thetas, abs=1e-12)


@pytest.mark.slow
def test_truncated_recording_contains_the_support() -> None:
    whole = spool("paper", *SETTINGS)
    cut = whole._replace(ticks=whole.ticks[:700], walls=whole.walls[:700], outcome=None)
    support = read_back(cut).trajectory.support
    assert support is not None
    expected = recorded_trajectory(whole).support
    assert expected is not None
    assert support.tolist() == expected[: len(support)].tolist()


@pytest.mark.slow
def test_a_level_support_is_none_and_changes_nothing() -> None:
    still = run("paper", "run.duration_s=0.2")
    assert still.support is None
    assert (
        "support_tilt_rad" not in tables(read_back(spool("paper", "run.duration_s=0.2")))["ticks"]
    )
    assert support_motion([(3, Push(0, 1.0, 1))], ticks=5, tick_s=1e-3) is None
    tilted = replace(still, support=np.full((still.ticks + 1, 4), 0.1))
    lean = tilted.orientations_rad - still.orientations_rad
    assert lean == pytest.approx(0.1)


@pytest.mark.slow
def test_support_motion_appears_in_event_text_and_timeline() -> None:
    motion = run("paper", *SETTINGS)
    text = " | ".join(entry.text for entry in event_entries(motion))
    assert "the support begins to tilt, 2°, a cycle of a PRTS of 80 states in 1.6 s" in text
    assert "the support begins to move forward, 2 cm, as a ramp of 0.3 s" in text
    assert "trunk: wrench applied 0.25 m from its joint, +20 N up, as a ramp of 0.1 s" in text
    lanes = [(span.lane, span.first_tick, span.end_tick) for span in timeline(motion)]
    assert ("support", 100, 1500) in lanes
    assert ("pushed", 1000, 1110) in lanes
