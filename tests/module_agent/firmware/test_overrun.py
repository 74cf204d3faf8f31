"""The overrun rule on the host gives the same bytes as the rule inside the firmware."""

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.firmware.overrun import OverrunRule

LATE = (0, 5, 6, 7, 100, 101, 130)
SETTINGS = ["run.duration_s=0.15", "link.loss=0.1"]


def knee_output(settings, change=lambda _tick, computed: computed):
    twin, outputs = Twin(load("paper", settings)), {}
    original_tick = twin.boards[1].tick

    def tick(observation):
        outputs[observation.tick] = change(observation.tick, original_tick(observation))
        return outputs[observation.tick]

    twin.boards[1].tick = tick
    list(twin.run())
    return outputs


def overruns_in_the_firmware():
    times = [tick / 1000 for tick in LATE]
    return [*SETTINGS, f"board.knee.clock.overrun_at_s={times}"]


@pytest.mark.slow
def test_the_host_rule_equals_the_firmware_rule(monkeypatch):
    monkeypatch.setattr("decmesh.launch.twin.run_id", lambda _digest: 2**31)
    rule, expected = OverrunRule(), knee_output(overruns_in_the_firmware())
    late = knee_output(
        SETTINGS, lambda tick, computed: (rule.late if tick in LATE else rule.on_time)(computed)
    )
    assert late == expected
    assert late != knee_output(SETTINGS)


def test_late_ticks_are_recognised_in_recorded_torque_frames(monkeypatch):
    monkeypatch.setattr("decmesh.launch.twin.run_id", lambda _digest: 2**31)
    rule, expected = OverrunRule(), knee_output(overruns_in_the_firmware())
    replayed = knee_output(
        SETTINGS, lambda tick, computed: rule.as_recorded(computed, expected[tick].torque)
    )
    assert replayed == expected


def test_a_torque_that_lateness_does_not_explain_is_not_adopted():
    outputs, rule = knee_output(["run.duration_s=0.03"]), OverrunRule()
    rule.on_time(outputs[20])
    assert rule.as_recorded(outputs[21], outputs[22].torque) == outputs[21]
