"""The search for causes agrees with brute force, and a recording gives back its events."""

from collections.abc import Callable
from itertools import compress, product
from pathlib import Path
from random import Random
from typing import Any

import pytest

import decmesh
from decmesh.recording.reading import read_recording
from decmesh.scenario.reading import read_scenario
from decmesh.tolerance.explanation.factors import Factor, Selection
from decmesh.tolerance.explanation.failed_run import from_file, from_recording
from decmesh.tolerance.explanation.outcome import Failure, Outcome
from decmesh.tolerance.explanation.search import CauseSearch
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.judgement import Status
from module_agent.assembly import SANDBOXED

FALL = Failure("fall")
Numbers = frozenset[int]


def _subsets(count: int) -> list[Numbers]:
    return [frozenset(compress(range(count), mask)) for mask in product((0, 1), repeat=count)]


def _minimal(failing: set[Numbers]) -> set[Numbers]:
    return {each for each in failing if not any(other < each for other in failing)}


def _numbers(selection: Selection) -> Numbers:
    return frozenset(factor.number for factor in selection)


def _search(count: int, fails: Callable[[Selection], bool], runs: int = 200) -> CauseSearch:
    def run(selection: Selection) -> Outcome:
        return Outcome(Status.FAIL, (FALL,)) if fails(selection) else Outcome(Status.PASS)

    search = CauseSearch(tuple(Factor(i, 200) for i in range(count)), FALL, run, runs)
    search.run()
    return search


@pytest.mark.parametrize("seed", range(60))
def test_all_causes_of_any_failure_function_are_found(seed: int) -> None:
    random, count = Random(seed), 1 + seed % 5
    failing = {each for each in _subsets(count) if len(each) == count or random.random() < 0.2}
    search = _search(count, lambda selection: _numbers(selection) in failing)
    assert search.exhaustive
    assert {_numbers(cause.factors) for cause in search.causes} == _minimal(failing)


def test_many_events_are_shrunk_within_the_runs() -> None:
    def fails(selection: Selection) -> bool:
        return {3, 400} <= _numbers(selection) or dict(selection).get(77, 0) > 140

    search = _search(500, fails)
    assert [cause.shortest for cause in search.causes] == [((77, 141),), ((3, 1), (400, 1))]
    assert search.longest_passed(search.causes[0]) == (77, 140)
    assert (search.complete, search.exhaustive) == (True, False)
    short = _search(500, fails, runs=5)
    assert (len(short.outcomes), short.complete, short.causes[0].minimal) == (5, False, False)
    assert fails(short.smallest)


def _event(random: Random, index: int) -> dict[str, Any]:
    kinds: list[dict[str, Any]] = [
        {"do": "push", "segment": "trunk", "force_n": random.uniform(-500.0, 500.0)},
        {"do": "motor", "joint": random.choice(["ankle", "knee"]), "fault": "off"},
        {"do": "cut", "link": random.choice(["ankle-knee", "all"])},
        {"do": "loss", "loss": 0.4},
    ]
    times = {"at_s": (1 + 7 * index) / 100, "duration_s": random.randint(2, 6) / 10}
    return random.choices(kinds, [3, 2, 1, 1])[0] | times


@pytest.mark.slow
@pytest.mark.parametrize("count", [3, 4, 5])
def test_the_causes_of_a_real_fall_are_those_of_brute_force(count: int) -> None:
    def falls(events: list[dict[str, Any]]) -> bool:
        return decmesh.run("paper", set={"run.duration_s": 5, "event": events}).fell

    random = Random(count)
    while not falls(events := [_event(random, index) for index in range(count)]):
        pass
    source = read_scenario("paper")
    source.tree["event"], source.tree["run"]["duration_s"] = events, 5
    run = from_file(source)
    search = CauseSearch(run.factors.all, FALL, run.repeat, 2**count)
    search.run()
    failing = {each for each in _subsets(count) if falls([events[i] for i in sorted(each)])}
    assert {_numbers(cause.factors) for cause in search.causes} == _minimal(failing)
    assert falls(run.factors.tables(search.smallest)["event"])


@pytest.mark.slow
@pytest.mark.parametrize("injected", [0, 3, 6])
def test_a_recording_gives_one_factor_per_fault(tmp_path: Path, injected: int) -> None:
    events: list[dict[str, Any]] = [
        {"do": "loss", "at_s": 0.01, "loss": 0.5, "duration_s": 0.1},
        {"do": "cut", "at_s": 0.02, "link": "knee-hip"},
        {"do": "unplug", "at_s": 0.18, "joint": "hip", "duration_s": 0.05},
        {"do": "loss", "at_s": 0.04, "link": "knee-hip", "loss": 0.9, "duration_s": 0.03},
        {"do": "heal", "at_s": 0.15, "link": "knee-hip"},
        {"do": "cut", "at_s": 0.16, "link": "ankle-knee", "duration_s": 0.07},
    ]
    robot = decmesh.Robot("lossy", set={"run.duration_s": 0.2, "event": events[injected:]})
    for event in events[:injected]:
        robot.do(event.pop("do"), **event)
    robot.step(200)
    robot.result().save(tmp_path / "run")
    analysis = RunAnalysis(read_recording(tmp_path / "run"))
    run = from_recording(analysis, SANDBOXED)
    durations_s = list(map(run.factors.duration_s, run.factors.all))
    assert durations_s == pytest.approx([None, 0.1, 0.13, 0.03, 0.07, 0.05], abs=0.0011)
    assert run.factors.tables(()) == {"link": [], "event": []}
    outcome = run.repeat(run.factors.all)
    assert outcome is not None
    assert outcome.state_sha256 == analysis.trajectory.state_sha256


@pytest.mark.parametrize("seed", range(60))
def test_the_smallest_run_has_exactly_the_needed_hardware_errors(seed: int) -> None:
    random = Random(seed)
    events = tuple(Factor(number, 200) for number in range(random.randrange(9)))
    errors = tuple(Factor(number, 0) for number in range(10, 11 + random.randrange(15)))
    needed = _numbers((*random.choices(events + errors, k=2), *events[: seed % 2]))

    def run(selection: Selection) -> Outcome:
        fails = needed <= _numbers(selection)
        return Outcome(Status.FAIL, (FALL,)) if fails else Outcome(Status.PASS)

    search = CauseSearch(events, FALL, run, 200, errors)
    search.run()
    assert search.complete
    assert [_numbers(cause.factors) for cause in search.causes] == [needed]
    assert _numbers(search.smallest) == needed


def test_hardware_errors_that_only_shift_a_limit_change_no_cause() -> None:
    def fails(selection: Selection) -> bool:
        return dict(selection).get(1, 0) > (140 if 20 in dict(selection) else 145)

    def run(selection: Selection) -> Outcome:
        return Outcome(Status.FAIL, (FALL,)) if fails(selection) else Outcome(Status.PASS)

    errors = tuple(Factor(number, 0) for number in range(10, 40))
    plain = _search(3, lambda selection: fails(selection + errors))
    search = CauseSearch(plain.factors, FALL, run, 200, errors)
    search.run()
    assert [cause.shortest for cause in search.causes] == [((1, 141),)] == [plain.smallest]
    assert search.longest_passed(search.causes[0]) == (1, 140)
    assert (_numbers(search.smallest), fails(search.smallest)) == ({1}, True)
    assert search.exhaustive
    assert len(search.outcomes) <= len(plain.outcomes) + 5
