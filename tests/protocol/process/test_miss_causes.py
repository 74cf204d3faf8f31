"""The load of a host gives the cause of missed deadlines and a valid lower rate."""

import math
import random

import pytest

from protocol.process import cpu_times
from protocol.process.cpu_times import CoreTime, ProcessTime
from protocol.process.host_load import LoadAverage, Progress, Reading, load_between
from protocol.process.miss_causes import HostLoad, Rates, cause_of, diagnose, recorded_load

RATES = Rates(current_hz=1000.0, lowest_hz=62.5, tick_hz=1000.0)
QUIET = HostLoad(2.0, 0.3, 0.3, 0.0, 0.0, 0.1, 0.0, 0.0)
ROBOT = QUIET._replace(robot_share=0.9, busiest_share=0.95)
OTHERS = QUIET._replace(other_share=0.7)
STALLS = QUIET._replace(stalled_share=0.08)
BOTH = frozenset({0, 1})


def is_stable(_rate_hz):
    return True


@pytest.mark.parametrize(
    ("load", "cause", "text"),
    [
        (ROBOT, "robot", "the robot itself takes 90% of 2 cores; try --rate 333.3"),
        (QUIET._replace(busiest_share=1.0), "robot", "(100% of the busiest)"),
        (ROBOT._replace(stalled_share=0.01), "robot", "the robot itself"),
        (ROBOT._replace(plant_share=0.8), "robot", "the plant is the limit"),
        (OTHERS, "other-processes", "stop them, or try --realtime-priority or --rate 125"),
        (QUIET._replace(busiest_share=0.74, other_share=0.3), "other-processes", "take 30%"),
        (ROBOT._replace(other_share=0.1), "robot", "and other processes 10%"),
        (OTHERS._replace(priority=1.0), "unknown", "no cause was measured"),
        (STALLS, "stalls", "the machine stalled for 8.0% of the time"),
        (ROBOT._replace(stalled_share=0.08), "stalls", "does not prevent stalls"),
        (QUIET._replace(other_share=0.2), "unknown", "no cause was measured"),
        (QUIET._replace(unseen_boards=2.0), "unknown", "where 2 boards were not found"),
    ],
)
def test_cause_and_advice(load, cause, text):
    diagnosis = diagnose(load, RATES, is_stable)
    assert diagnosis.cause == cause
    assert text in diagnosis.text


def test_a_suggested_rate_is_valid_and_lower():
    rng = random.Random(1)
    for _ in range(1000):
        load = HostLoad(2.0, *(rng.random() for _ in range(3)), 0.0, rng.random(), 0.0, 0.0)
        rates = RATES._replace(current_hz=1000.0 / rng.randint(1, 16))
        if (rate_hz := diagnose(load, rates, is_stable).rate_hz) is not None:
            assert rates.lowest_hz <= rate_hz < rates.current_hz
            assert 1000.0 / rate_hz == pytest.approx(round(1000.0 / rate_hz))


def test_no_rate_is_suggested_below_the_lowest():
    assert diagnose(ROBOT, RATES._replace(current_hz=62.5)).text.endswith("use lockstep")


@pytest.mark.parametrize("load", [ROBOT, OTHERS])
def test_no_rate_is_named_unless_the_robot_is_stable_at_it(load):
    unknown, unstable = diagnose(load, RATES), diagnose(load, RATES, lambda _rate_hz: False)
    assert (unknown.rate_hz, unstable.rate_hz) == (None, None)
    assert unknown.text.endswith("a lower --rate at which the robot is stable")
    assert "--rate" not in unstable.text


def test_an_old_or_damaged_record_has_no_load():
    assert recorded_load({"behind_ms_max": 1.0, "slipped_s": 0.0}) is None
    assert recorded_load(ROBOT._asdict() | {"cores": math.inf}) is None
    assert recorded_load(ROBOT._asdict()) == ROBOT


def test_quiet_intervals_do_not_hide_the_cause():
    average = LoadAverage()
    average.add(OTHERS, 1.0)
    for _ in range(60):
        average.add(QUIET._replace(missed_share=0.001), 1.0)
    assert average.worst() == OTHERS


def load_after_a_second(cpu_s, idle_s, *, cores=BOTH, quota=None, steal_s=0.0, **changes):
    def reading(time_s):
        processes = {pid: ProcessTime(time_s * used, cores) for pid, used in enumerate(cpu_s)}
        times = dict.fromkeys(range(8), CoreTime(time_s * idle_s, time_s * steal_s))
        progress = Progress(1000 * time_s, 100 * time_s, 0.0, 1)
        return Reading(time_s, progress, processes, 1, times, 0.0, 0.0, 0.0, 0.0, priority=False)

    return load_between(reading(0), reading(1)._replace(**changes), quota)


def test_shares_cover_only_the_allowed_cores():
    load = load_after_a_second([0.4, 0.2], 0.2, steal_s=0.1)
    assert load == pytest.approx(HostLoad(2.0, 0.3, 0.4, 0.4, 0.1, 0.1, 0.0, 0.0))
    assert load_after_a_second([0.5, 0.4], 0.1, cores=frozenset({3})).robot_share == 0.9


def test_a_quota_limits_the_usable_cores():
    assert cause_of(load_after_a_second([0.25, 0.25], 0.75, quota=0.5)) == "robot"
    shared = load_after_a_second([0.1, 0.1], 0.75, quota=0.5, container_s=0.5)
    assert cause_of(shared) == "other-processes"


def test_no_rate_is_suggested_for_stalls():
    assert diagnose(STALLS, Rates(1000.0, 50.0, 1000.0), is_stable).rate_hz is None


def test_a_gap_is_no_stall_if_the_plant_ran_or_waited_for_a_core():
    assert load_after_a_second([0.2], 0.9, gaps_s=0.3).stalled_share == 0.3
    assert load_after_a_second([0.2], 0.0, gaps_s=0.3, queued_s=0.3).stalled_share == 0.0
    assert load_after_a_second([1.0], 0.5, gaps_s=1.0, running_s=1.0).stalled_share == 0.0


@pytest.mark.parametrize(
    ("line", "files", "cores"),
    [
        ("0::/a/b", {"a/cpu.max": "50000 100000", "a/b/cpu.max": "max 100000"}, 0.5),
        ("0::/", {"cpu.max": "max 100000"}, None),
        ("3:cpu:/docker/x", {"cpu/cpu.cfs_quota_us": "150", "cpu/cpu.cfs_period_us": "100"}, 1.5),
        ("3:cpu:/", {"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100"}, None),
    ],
)
def test_the_quota_is_read_from_both_cgroup_versions(tmp_path, monkeypatch, line, files, cores):
    for name, text in {"self/cgroup": line, **files}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    monkeypatch.setattr(cpu_times, "PROC", tmp_path)
    monkeypatch.setattr(cpu_times, "CGROUPS", tmp_path)
    quota = cpu_times.cpu_quota()
    assert (quota and quota.cores) == cores
