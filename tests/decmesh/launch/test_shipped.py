"""Tests that each built-in scenario runs to its end and shows its intended effect.

Each scenario is simulated once for all its checks. Long runs are shortened, and their events are
moved forward.
"""

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import numpy as np
import pytest

from decmesh.metrics.posture.chatter import chatter
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import Trajectory, simulated, trajectory
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from plant_server.session.record import COMPLETE, FELL, Outcome, TickRecord, last_line
from plant_server.session.status import ONE_WAY_AFTER_TICKS
from protocol.robot.events import Sides, Tipping, tag_of
from protocol.robot.scenario import Scenario
from protocol.robot.states import State
from protocol.wire.frames import TorqueFrame, decode
from tests.decmesh.emulation import shipped
from tests.decmesh.native_runs import run_natively

ANKLE, KNEE, HIP = range(3)
SHORTENED = {
    "add-module": [*(f"event.{i}.at_s={0.5 + 0.5 * i}" for i in range(3)), "run.duration_s=2"],
    "backpack": ["event.0.at_s=2", "run.duration_s=5"],
    "bad-sensors": [*(f"event.{i}.at_s={2 + 0.6 * i:.1f}" for i in range(7)), "run.duration_s=7"],
    "blackout": ["run.duration_s=3"],
    "hotplug-limp": ["run.duration_s=6"],
    "human-delay": ["event.0.at_s=12", "run.duration_s=20"],
    "ring": ["run.duration_s=3"],
    "knee-out": ["run.duration_s=6"],
    "one-way": ["run.duration_s=4"],
    "paper": ["run.duration_s=10"],
    "hotplug": ["run.duration_s=10"],
    "push": [*(f"event.{i}.at_s={2 + i}" for i in range(3)), "run.duration_s=6"],
    "short-foot": ["run.duration_s=6"],
    "storm": ["run.duration_s=7"],
    "survivor": ["run.duration_s=6"],
    "tilt-and-push": ["event.1.at_s=2", "event.2.at_s=4", "run.duration_s=6"],
    "cortex-m": ["run.duration_s=0.2"],
    "testbed": ["event=[]", "run.duration_s=0.2"],
    "tour": [],
    "two-arms": ["run.duration_s=6"],
}
"""Overrides that shorten each scenario. Unlisted scenarios run for two seconds."""


class ScenarioRun(NamedTuple):
    """The result of simulating one scenario in-process."""

    scenario: Scenario
    records: list[TickRecord]
    outcome: Outcome
    run: Trajectory

    def sides(self) -> list[tuple[int, Any]]:
        """Return the ticks and events at which the partitions changed."""
        events = ((record.tick, event) for record in self.records for event in record.events)
        return [(tick, event) for tick, event in events if tag_of(event) == "sides"]

    def torque_frames(self, board: int) -> Iterator[tuple[int, TorqueFrame]]:
        """Yield the torque frames of a board that is present throughout."""
        for record in self.records:
            yield record.tick, decode(TorqueFrame, record.answers[board])

    def lean_deg(self, since: int) -> float:
        """Return the largest angle of any segment from upright, from tick `since` on."""
        return float(np.degrees(np.abs(self.run.orientations_rad[since:])).max())


def simulate(name: str) -> ScenarioRun:
    scenario = load(name, SHORTENED.get(name, ["run.duration_s=2"]))
    records, outcome = run_natively(scenario)
    return ScenarioRun(scenario, records, outcome, trajectory(scenario, records, outcome))


def falls_and_reports_time_and_cause(result: ScenarioRun) -> None:
    assert 3000 < result.outcome.tick < 5000
    line = last_line(result.outcome, result.scenario.run.tick_s)
    time_s = f"{result.outcome.tick / 1000:.2f}"
    assert line == f"fell at {time_s} s; hip had had no board since 3.00 s and was limp"


def stands_without_its_only_imu(result: ScenarioRun) -> None:
    """The other boards use dead reckoning (S9) for 2 s, and the body ends as upright as `paper`."""
    assert result.outcome.undriven == ()
    assert result.sides() == [
        (3000, Sides(((ANKLE, KNEE),))),
        (5000, Sides(((ANKLE, KNEE, HIP),))),
    ]
    knee = dict(result.torque_frames(KNEE))
    assert (knee[4999].state, knee[9999].state) == (State.RECKONING, State.RUNNING)
    baseline = simulated(load("paper", SHORTENED["paper"]))
    limit = np.abs(baseline.orientations_rad[-1]).max() + np.radians(1.0)
    assert np.abs(result.run.orientations_rad[-1]).max() < limit


def has_two_sides_while_the_knee_is_out(result: ScenarioRun) -> None:
    assert result.sides() == [
        (2000, Sides(((ANKLE,), (HIP,)))),
        (4000, Sides(((ANKLE, KNEE, HIP),))),
    ]


def has_two_sides_while_the_cable_is_cut(result: ScenarioRun) -> None:
    assert result.sides() == [
        (300, Sides(((ANKLE,), (KNEE, HIP)))),
        (1300, Sides(((ANKLE, KNEE, HIP),))),
    ]


def stays_connected_while_the_cable_is_cut(result: ScenarioRun) -> None:
    assert result.sides() == []


def has_two_leaders_while_the_link_is_one_way(result: ScenarioRun) -> None:
    """The ankle's echo shows the loss for long enough that the status reports a one-way link."""
    for tick, frame in result.torque_frames(KNEE):
        silent_ticks = frame.links[0].unheard_ticks
        if 500 + ONE_WAY_AFTER_TICKS + 5 <= tick < 2500:
            assert silent_ticks > ONE_WAY_AFTER_TICKS
        elif 0 <= tick < 500 or tick > 2510:
            assert silent_ticks == 0
    leaders = result.run.enabled.sum(axis=1)
    assert result.run.enabled[510:2500, ANKLE].all(), "the ankle receives no other candidate"
    assert (leaders[510:2500] == 2).all()
    assert (leaders[10:500] == 1).all()
    assert (leaders[2510:] == 1).all()


def stands_for_long_and_under_a_push(result: ScenarioRun) -> None:
    assert result.lean_deg(10_000) < 4.0, "from the paper's bow to upright"
    assert result.lean_deg(12_000) > 0.5, "the push at 12 s is felt"
    assert result.lean_deg(19_500) < 2.0


def every_board_enters_the_safe_state_and_recovers(result: ScenarioRun) -> None:
    assert (result.run.state == State.SAFE).any(axis=0).all()
    assert set(result.run.state[-100:].flatten()) == {State.RUNNING}


def tips_under_its_push(result: ScenarioRun) -> None:
    tipping = [tick for tick, event in result.run.events if isinstance(event, Tipping)]
    assert len(tipping) >= 2
    assert min(tipping) > 4000


def elects_one_board_wirelessly(result: ScenarioRun) -> None:
    elections = epochs(result.run)
    assert elections is not None
    assert (elections.enabled_boards == 1).all()
    assert set(elections.agreed_after.tolist()) <= {1, 2, 3}


def lowers_its_arms_one_joint_at_a_time(result: ScenarioRun) -> None:
    """A vote takes four rounds from elbow to elbow, so all agree after at most four."""
    elections = epochs(result.run)
    assert elections is not None
    assert (elections.enabled_boards == 1).all()
    assert elections.agreed_after.max() == 4
    *legs_and_trunk, _, _, _, _ = np.degrees(result.run.orientations_rad[-1])
    assert np.abs(legs_and_trunk).max() < 2.0
    np.testing.assert_allclose(np.degrees(result.run.orientations_rad[-1, 3:]), 180.0, atol=4.0)


def stands_with_an_isolated_left_leg(result: ScenarioRun) -> None:
    assert result.run.state[-1, :6].tolist() == [
        *(State.RECKONING, State.ISOLATED, State.ISOLATED),
        *[State.RUNNING] * 3,
    ]


CHECKS: dict[str, Callable[[ScenarioRun], None]] = {
    "biped": stands_with_an_isolated_left_leg,
    "hotplug-limp": falls_and_reports_time_and_cause,
    "hotplug": stands_without_its_only_imu,
    "knee-out": has_two_sides_while_the_knee_is_out,
    "blackout": has_two_sides_while_the_cable_is_cut,
    "ring": stays_connected_while_the_cable_is_cut,
    "one-way": has_two_leaders_while_the_link_is_one_way,
    "human-delay": stands_for_long_and_under_a_push,
    "bad-sensors": every_board_enters_the_safe_state_and_recovers,
    "wireless": elects_one_board_wirelessly,
    "short-foot": tips_under_its_push,
    "two-arms": lowers_its_arms_one_joint_at_a_time,
}


@pytest.mark.slow
@pytest.mark.parametrize("name", shipped())
def test_built_in_scenario_runs_to_its_end_and_shows_its_effect(name: str) -> None:
    """Values are finite, no reply is rejected, no joint chatters, and only `hotplug-limp` falls."""
    result = simulate(name)
    scenario, records, outcome, run = result
    assert scenario.description.endswith(".")
    assert outcome.ending == (FELL if name == "hotplug-limp" else COMPLETE)
    assert np.isfinite(run.angles_rad).all()
    assert np.isfinite(run.rates_rad_s).all()
    warm_up_ticks = max(board.lumped_delay_ticks for board in scenario.boards)
    assert [r.tick for r in records] == list(range(-warm_up_ticks, outcome.tick))
    assert RunAnalysis(run).summary["state_sha256"] == run.state_sha256
    assert chatter(run) == []
    if name in CHECKS:
        CHECKS[name](result)


def test_lossless_wireless_election_matches_the_wired_one() -> None:
    """With the same number of rounds, the motion is bit-identical."""
    short = ["run.duration_s=1"]
    wireless, wired = load("wireless", short), load("paper", [*short, "election.rounds=3"])
    assert simulated(wireless).state_sha256 == simulated(wired).state_sha256
