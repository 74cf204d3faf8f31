"""Turn-taking that fades by itself is no chatter, and any other regular swing is."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.metrics.posture.chatter import SWING_LEAN, chatter, oscillations
from protocol.robot.gains import load_stiffness_nm_rad
from tests.decmesh.recordings import run

pytestmark = pytest.mark.slow

HIP, PERIOD_TICKS = 2, 300
PUSH = "{at_s=19.0, do='push', segment='trunk', force_n=1.0, duration_s=0.1}"
LOAD = "{{at_s={}, do='{}', segment='trunk', mass_kg={}, point_m=0.35}}"
CUT = "{{at_s={}, do='cut', link='knee-hip', duration_s={}}}"


def swinging(episodes_s, *, events=(), rest=0.0, noise=0.0, leader=HIP, period_ticks=PERIOD_TICKS):
    """Return a run of 40 s whose hip swings by 8 smallest swings in episodes, else by `rest`."""
    quiet = run("paper", "run.duration_s=40", f"event=[{', '.join(events)}]")
    ticks, rng = np.arange(quiet.ticks), np.random.default_rng(1)
    sizes = rest * rng.uniform(0.1, 1.9, quiet.ticks // 150 + 1)[ticks // 150]
    for from_s, until_s in episodes_s:
        sizes[1000 * from_s : 1000 * until_s] = 8.0
    wave = sizes / 2.0 * np.sin(2.0 * np.pi * ticks / period_ticks)
    swing_nm = SWING_LEAN * load_stiffness_nm_rad(quiet.scenario.boards)[HIP]
    torques_nm, enabled = np.zeros_like(quiet.torques_nm), np.zeros_like(quiet.enabled)
    torques_nm[:, HIP] = swing_nm * (wave + rng.normal(0.0, noise, quiet.ticks))
    if leader is not None:
        enabled[:, leader] = ticks % PERIOD_TICKS < 100
    return replace(quiet, torques_nm=torques_nm, enabled=enabled)


@pytest.mark.parametrize(
    "changes",
    [{}, {"noise": 0.1}, {"leader": 1}, {"events": [CUT.format(6.0, 0.005)]}],
    ids=["ideal", "noise", "turns of another joint", "brief cut"],
)
def test_a_swing_that_fades_by_itself_is_no_chatter(changes):
    assert chatter(swinging([(3, 9)], **changes)) == []


@pytest.mark.parametrize(
    ("episodes_s", "changes"),
    [
        pytest.param([(3, 40)], {}, id="for ever"),
        pytest.param([(3, 25)], {}, id="too long"),
        pytest.param([(3, 9)], {"rest": 6.0}, id="only irregular"),
        pytest.param([(3, 9), (20, 26)], {}, id="returns"),
        pytest.param([(3, 9)], {"leader": None}, id="no turns"),
        pytest.param([(3, 9)], {"period_ticks": 43}, id="fast"),
        pytest.param([(3, 9)], {"events": [CUT.format(2.0, 7.0)]}, id="fault ends"),
        pytest.param(
            [(3, 9)],
            {"events": [CUT.format(3.0 + 0.3 * i, 0.005) for i in range(20)]},
            id="flapping ends",
        ),
        pytest.param(
            [(3, 9)],
            {"events": [LOAD.format(2.0, "load", 1.0), LOAD.format(8.9, "unload", 1.0)]},
            id="load is removed",
        ),
    ],
)
def test_any_other_swing_is_chatter(episodes_s, changes):
    joints, decided_tick = oscillations(swinging(episodes_s, **changes))
    assert ([each.joint for each in joints], decided_tick) == (["hip"], 0)


def test_a_swing_may_return_after_a_disturbance():
    assert chatter(swinging([(3, 9), (20, 26)], events=[PUSH])) == []


@pytest.mark.parametrize("until_s", [9, 40])
def test_a_run_that_ends_too_soon_has_chatter_until_a_known_tick(until_s):
    whole = swinging([(3, until_s)])
    joints, decided_tick = oscillations(whole.rows(slice(0, 8500)))
    assert [each.joint for each in joints] == ["hip"]
    decided = oscillations(whole.rows(slice(0, decided_tick)))
    assert (bool(decided.joints), decided.decided_tick) == (until_s == 40, 0)


@pytest.mark.parametrize(("seed", "mass_kg", "loss"), [(1, 15, 0.0), (2, 17, 0.01)])
def test_the_swing_under_a_backpack_is_chatter(seed, mass_kg, loss):
    event = LOAD.format(5.0, "load", mass_kg)
    settings = f"run.seed={seed}", f"link=[{{loss={loss}}}]", f"event=[{event}]"
    gains = "board.knee.servo.kd_s=0.075", "board.*.servo.gravity_weight=0.3"
    assert chatter(run("backpack", *gains, "run.duration_s=30", *settings))
