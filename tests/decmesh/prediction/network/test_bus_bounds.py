"""No run exceeds the frame sizes, delays and rounds that `check` derives for its bus."""

from random import Random

import pytest

from decmesh.check.text.bus_text import bus_warnings, forecast_lines
from decmesh.metrics.network.bus import bus_summary
from decmesh.prediction.agreement import agreement
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import simulated
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.load import load
from plant_server.bus.links import largest_frame_sizes
from protocol.robot.events import DELAY_TICKS_MAX

RULE = """
from module_agent.firmware.election.max_consensus import MaxConsensus


class Padded(MaxConsensus):
    def vote(self, *arguments):
        return super().vote(*arguments)._replace(payload=(1.0,) * {numbers})
"""


def random_settings(random):
    kind = random.choice(["can", "can-fd", "rs485", "uart"])
    rates = (500_000, 1_000_000) if "can" in kind else (460_800, 1_000_000, 3_000_000, 10_000_000)
    settings = {
        "bus.kind": kind,
        "bus.bit_rate": random.choice(rates),
        "bus.ready_ms": round(random.uniform(0.0, 0.9), 3),
        "bus.every_ticks": random.choice([1, 1, 2, 4, 8]),
        "bus.queue_frames": random.choice([1, 1, 3]),
        "bus.background_load": random.choice([0.0, 0.0, 0.1, 0.45]),
        "run.link_frame": random.choice(["full", "compact"]),
        "run.duration_s": 0.4,
        "election.protocol": random.choice(["max-consensus", "event-triggered", "quorum"]),
        "election.rounds": 12,
    }
    if "can" in kind:
        settings["bus.arbitration"] = random.choice(["priority", "slots"])
    return [f"{key}={value}" for key, value in settings.items()]


def assert_within_forecast(name, settings):
    scenario = load(name, settings)
    elections = agreement(scenario)
    scenario = load(name, [*settings, *elections.fix])
    run, forecast = simulated(scenario), bus_forecast(scenario)
    assert (bus_summary(run).delay_max_ms or 0.0) <= forecast.delay_max_ms
    warned = any("event-triggered" in line for line in bus_warnings(scenario, forecast))
    if elections.rounds_needed is not None and not warned:
        assert (epochs(run).enabled_boards == 1).all()


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(24))
def test_a_random_bus_stays_within_its_forecast(seed):
    random = Random(seed)
    assert_within_forecast(random.choice(["paper", "paper", "two-arms"]), random_settings(random))


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        ["election.period_s=0.005", "run.duration_s=1.5", "bus.ready_ms=0.475"],
        ["election.protocol=event-triggered"],
        ["election.enabled=false"],
        ["link.loss=1"],
        ['event=[{do="unplug",at_s=0.26,joint="hip"},{do="plug",at_s=0.28,joint="hip"}]'],
    ],
    ids=["large epochs", "silent", "no elections", "nothing received", "new board"],
)
def test_the_longest_full_frames_stay_within_the_forecast(settings):
    scenario = load("paper", ["bus.kind=uart", "run.duration_s=0.4", *settings])
    delay_ms = bus_summary(simulated(scenario)).delay_max_ms
    assert delay_ms <= bus_forecast(scenario).delay_max_ms < 1.03 * delay_ms


@pytest.mark.slow
def test_the_rounds_cover_a_bus_that_is_later_than_any_link_fault():
    settings = ["bus.kind=can", "bus.bit_rate=500000", "bus.arbitration=slots"]
    settings += ["election.protocol=quorum", "election.rounds=12", "run.duration_s=2"]
    scenario = load("paper", settings)
    late_ticks = min(link.late_ticks for link in bus_forecast(scenario).links)
    assert late_ticks > DELAY_TICKS_MAX
    assert agreement(scenario).rounds_needed >= 2 * (late_ticks + 1)
    assert_within_forecast("paper", settings)


def test_the_rounds_suffice_when_one_more_byte_misses_the_tick():
    settings = ["bus.ready_ms=0.475", "election.period_s=0.005", "run.duration_s=1.5"]
    assert_within_forecast("paper", ["bus.kind=uart", *settings])


@pytest.mark.parametrize(
    ("settings", "size"),
    [
        ([], 159),
        (["run.duration_s=14"], 160),
        (["run.duration_s=70"], 163),
        (["run.duration_s=7000"], 165),
        (["election.rounds=128", "election.period_s=0.2"], 160),
        (["election.protocol=event-triggered"], 161),
        (["election.protocol=quorum", "election.rounds=4"], 169),
    ],
)
def test_largest_full_frame_size_depends_on_the_scenario(settings, size):
    assert set(largest_frame_sizes(load("paper", settings)).values()) == {size}


def with_rule(folder, numbers, kind):
    module = f"padded{numbers}"
    (folder / f"{module}.py").write_text(RULE.format(numbers=numbers))
    file = folder / "robot.toml"
    file.write_text(f'extends = "paper"\n[election]\nrule = "{module}:Padded"\n')
    return load(str(file), [f"bus.kind={kind}", "run.link_frame=compact", "run.duration_s=0.1"])


@pytest.mark.slow
@pytest.mark.parametrize("numbers", range(5))
def test_every_payload_of_a_custom_rule_stays_within_the_forecast(numbers, tmp_path):
    scenario = with_rule(tmp_path, numbers, "uart")
    delay_ms, bound_ms = (
        bus_summary(simulated(scenario)).delay_max_ms,
        bus_forecast(scenario).delay_max_ms,
    )
    assert delay_ms <= bound_ms
    assert (delay_ms == bound_ms) == (numbers == 3)


@pytest.mark.slow
@pytest.mark.parametrize("numbers", range(5))
def test_every_payload_of_a_custom_rule_fits_its_slot(numbers, tmp_path):
    scenario = with_rule(tmp_path, numbers, "rs485")
    forecast, bus = bus_forecast(scenario), bus_summary(simulated(scenario))
    assert not list(bus_warnings(scenario, forecast))
    assert not bus.dropped
    assert bus.delay_max_ms <= forecast.delay_max_ms


def test_the_printed_delay_is_rounded_up():
    forecast = bus_forecast(load("can-fd"))
    for delay_ms, text in ((0.5531, "0.554"), (0.553, "0.553"), (31.01, "31.1")):
        line, *_ = forecast_lines(forecast._replace(delay_max_ms=delay_ms), None)
        assert f"delay {text} ms" in line
