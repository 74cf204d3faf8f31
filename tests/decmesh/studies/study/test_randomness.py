"""A study that shares one run among the seeds of a point equals one that runs every seed."""

from pathlib import Path
from random import Random

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.writing import scenario_text
from decmesh.studies.study.randomness import uses_randomness
from decmesh.studies.study.repeats import is_repeat
from decmesh.studies.study.run import SCENARIO_RUNS, Study
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from protocol.robot.events import PERFECT
from protocol.robot.hardware import ClockSpec
from protocol.robot.scenario import ScenarioError
from protocol.robot.sensors import FAULTS
from tests.decmesh.launch.random_robots import add_own_timers, add_spare_links, random_tables
from tests.decmesh.studies.study.pole import SerialPool

SEEDS = 3
ROBOTS = 40
RANDOM_KEYS = (
    *("loss", "burst_start", "jitter_ms", "duplicate", "reorder", "corrupt"),
    *("skew_ppm", "medium", "range"),
)
SAMPLES = "time_s,delay_ms\n" + "".join(f"{i / 20},{1 + i * i % 7}\n" for i in range(20))
NOISY_HEAD = """
controls = "link-orientation"
imu = true
link = {name = "head", mass_kg = 1.0, length_m = 0.2, com_m = 0.1}
sensors = {imu_noise_deg_per_sqrt_hz = 0.01}
"""


def event(fields: str, at_s: float = 0.05) -> str:
    return f"event=[{{at_s={at_s}, {fields}}}]"


def sensor_fault(fields: str, joint: str = "hip") -> str:
    return event(f'do="sensor", joint="{joint}", sensor="encoder", {fields}', 0.15)


RANDOM = {
    "loss": ["link.loss=0.3"],
    "bursts": ["link.burst_start=0.1", "link.burst_end=0.2"],
    "jitter": ["link.jitter_ms=3"],
    "reordering": ["link.reorder=0.5"],
    "corruption": ["link.corrupt=0.3"],
    "duplicates": ["link.duplicate=0.5", "link.jitter_ms=2"],
    "trace": ['link.trace="wifi.csv"', "election.rounds=20"],
    "radio": ["election.medium=wireless", "election.range=2", "election.rounds=4"],
    "noise": ["board.hip.sensors.imu_noise_deg_per_sqrt_hz=0.01"],
    "skew": ["board.hip.clock.skew_ppm=100"],
    "clock jitter": ["board.hip.clock.jitter_ms=0.2"],
    "start-up": [
        "board.hip.clock.start_up_jitter_ms=50",
        event('do="unplug", joint="hip", duration_s=0.02'),
    ],
    "loss event": [event('do="loss", loss=0.5, duration_s=0.1')],
    "loss at the leader": [event('do="loss", link="leader", loss=0.5', 0.15)],
    "garbage": [sensor_fault('fault="garbage"')],
    "dropouts at the leader": [sensor_fault('fault="intermittent", probability=0.9', "leader")],
    "noisy module": [
        'socket=[{name="neck", segment="trunk"}]',
        event('do="plug", joint="neck", module="head.toml"'),
    ],
}
RARELY_DIFFERENT = "radio", "garbage"
"""Boards tolerate the fading, and reject nearly all garbage."""
CERTAIN = {
    "plain": [],
    "no loss": ["link.loss=0"],
    "total loss": ["link.loss=1"],
    "delay": ["link.delay_ms=2"],
    "encoder steps": ["board.hip.sensors.encoder_bits=12"],
    "event-triggered": ["election.protocol=event-triggered"],
    "cut at the leader": [event('do="cut", link="leader", duration_s=0.05', 0.15)],
    "stuck sensor": [sensor_fault('fault="stuck"')],
}


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("wifi.csv").write_text(SAMPLES)
    Path("head.toml").write_text(NOISY_HEAD)


def study(folder, source, settings=(), points=({},), *, seeds=SEEDS, follows=False, pool=None):
    """Return the rows, and the number of simulated runs."""
    with Journal(study_folder(Path(folder), "")) as journal:
        sweep, reported = Sweep(SCENARIO_RUNS, journal, pool or SerialPool()), []
        options = {"seeds": seeds, "follows": follows, "on_row": reported.append}
        rows = Study(source, settings, sweep, **options).run(points)
        assert len(reported) == len(rows)
        return rows, len(journal)


def with_every_seed(*arguments, **options):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("decmesh.studies.study.run.uses_randomness", lambda _scenario: True)
        return study("every", *arguments, **options)[0]


@pytest.mark.parametrize("name", RANDOM)
def test_each_source_of_randomness_gets_a_run_per_seed(name):
    rows, runs = study("out", "paper", ["run.duration_s=0.3", *RANDOM[name]])
    assert runs == SEEDS
    assert name in RARELY_DIFFERENT or not any(map(is_repeat, rows))


@pytest.mark.parametrize("name", CERTAIN)
def test_a_point_without_randomness_takes_one_run(name):
    settings = ["run.duration_s=0.3", *CERTAIN[name]]
    assert study("out", "paper", settings) == (with_every_seed("paper", settings), 1)


@pytest.mark.parametrize("name", ["hysteresis", "computed-torque"])
def test_custom_code_counts_as_random(name):
    assert uses_randomness(load(name))


def test_points_keep_their_own_runs_in_any_order_and_on_resuming():
    points = [
        {"run.seed": seed, "link.loss": loss, "link.delay_ms": delay}
        for seed in "123"
        for loss, delay in (("0", "0"), ("0.3", "0"), ("0", "2"))
    ]
    arguments = "paper", ["run.duration_s=0.2"], points
    expected = with_every_seed(*arguments, seeds=1)
    for _ in ("computed", "from the journal"):
        assert study("out", *arguments, seeds=1) == (expected, 5)


def test_new_settings_are_classified():
    """If this fails, decide in `randomness` whether the new setting draws."""
    assert len(PERFECT) == 10
    assert len(ClockSpec.__struct_fields__) == 7
    assert len(FAULTS) == 9


def thinned(value, rng, share):
    """Keep only a share of the random settings, so that a robot has none, or very few."""
    if isinstance(value, list):
        return [thinned(each, rng, share) for each in value]
    if not isinstance(value, dict):
        return value
    if value.get("fault") in ("garbage", "intermittent") and rng.random() >= share:
        value = {key: each for key, each in value.items() if key != "probability"}
        value["fault"] = "stuck"
    return {
        key: thinned(each, rng, share)
        for key, each in value.items()
        if not (key in RANDOM_KEYS or "_noise_" in key) or rng.random() < share
    }


def random_robot(seed):
    """Write the first valid robot of a seed. That of an even seed has no random setting."""
    rng, file = Random(seed), Path("robot.toml")
    while True:
        tables = random_tables(rng)
        if rng.random() < 0.3:
            add_spare_links(rng, tables, 1)
        if rng.random() < 0.3:
            add_own_timers(rng, tables)
        tables["run"].pop("engine", None)
        file.write_text(scenario_text(thinned(tables, rng, 0.1 * (seed % 2)), None, Path()))
        try:
            load(str(file))
        except ScenarioError:
            continue
        return str(file)


@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 1)) for seed in range(ROBOTS)]
)
def test_a_study_of_a_random_robot_equals_one_that_runs_every_seed(seed):
    robot, follows = random_robot(seed), seed % 8 in (2, 3)
    rows, runs = study("out", robot, follows=follows)
    assert rows == with_every_seed(robot, follows=follows)
    assert runs == 1 or seed % 2
