"""The views of a running robot agree with those of its recording, on random buses."""

from math import sqrt
from random import Random

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.live import frame_loss
from decmesh.metrics.failsafe import shown_states
from decmesh.metrics.network.link_counts import MISSED, counts
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.reading import read_recording
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from protocol.robot.states import State
from tests.commands import decmesh
from tests.decmesh.native_runs import run_natively
from tests.decmesh.spools import run_to_spool
from tests.module_agent.step.projects import needs_compiler
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow

POLL_TICKS = 13
COMMON = "run.duration_s=1", "election.rounds=auto"


def statuses(scenario):
    twin, watch = Twin(scenario, build_board), PlantWatch(scenario.joints)
    return {
        record.tick: status(twin.lockstep, watch)
        for record in twin.run()
        if record.tick >= 0 and record.tick % POLL_TICKS == 0
    }


def live_losses(replies):
    loss, listed = frame_loss.RunningLoss(), [*replies.values()]
    return np.array([*map(loss.update, listed[1:], listed)], float)


def reported_loss(link):
    missed = sum(link.deliveries[each] for each in MISSED)
    received = link.deliveries[DeliveryStatus.HEARD] + link.deliveries[DeliveryStatus.LATE]
    return 100 * missed / (missed + received)


def assert_equal_views(scenario, folder, monkeypatch):
    monkeypatch.setattr(frame_loss, "WINDOW_FRAMES", 10_000)  # The report covers the whole run.
    write_mcap(run_to_spool(scenario, run_natively), folder / "run.mcap")
    recording, replies = read_recording(folder / "run.mcap"), statuses(scenario)
    for live, link in zip(live_losses(replies)[-1], counts(recording), strict=True):
        # The last poll misses up to 13 of 1,000 ticks. Receipts also cover the ticks in which a
        # step board is silent, so the report's frames can be a small sample of them.
        error = sqrt(live * (100 - live) * (1 / link.sent - 1 / scenario.run.ticks))
        assert live == pytest.approx(reported_loss(link), abs=1.5 + 3 * error)
    for tick, reply in replies.items():
        (recorded,) = shown_states(recording.trajectory, slice(tick, tick + 1))
        assert [b.shown_state for b in reply.boards] == [State(s).name.lower() for s in recorded]


@pytest.mark.parametrize("seed", range(12))
def test_the_live_page_and_the_report_agree(seed, tmp_path, monkeypatch):
    rng = Random(seed)
    settings = [
        "run.link_frame=compact",
        f"bus.kind={rng.choice(['can', 'can-fd', 'rs485'])}",
        f"bus.per={rng.choice(['robot', 'cable'])}",
        f"bus.every_ticks={rng.randint(1, 6)}",
        f"link.loss={rng.choice([0, 0.05, 0.3])}",
    ]
    assert_equal_views(load("paper", [*COMMON, *settings]), tmp_path, monkeypatch)


@needs_compiler
@pytest.mark.parametrize("template", ["minimal", "network"])
def test_they_agree_on_step_boards(template, tmp_path, monkeypatch):
    decmesh("firmware", tmp_path / "own", "--template", template)
    for loss in (0, 0.2):
        scenario = load(str(tmp_path / "own/robot.toml"), [COMMON[0], f"link.loss={loss}"])
        assert_equal_views(scenario, tmp_path, monkeypatch)


@pytest.mark.parametrize("every_ticks", [2, 3, 4])
@pytest.mark.parametrize(
    "fault", ["link.loss=0", "link.loss=0.3", 'event=[{at_s=0.5, do="cut", link="knee-hip"}]']
)
def test_only_a_fault_shows_as_loss_and_degradation(every_ticks, fault):
    is_faulty = fault != "link.loss=0"
    replies = statuses(load("can-fd", [*COMMON, f"bus.every_ticks={every_ticks}", fault]))
    assert (np.nanmax(live_losses(replies)) > 0) == is_faulty
    shown = {board.shown_state for reply in replies.values() for board in reply.boards}
    assert (shown != {"running"}) == is_faulty
