"""`explain` reduces a series to the occurrences that matter."""

from collections.abc import Callable

import pytest

from decmesh.scenario.reading import read_scenario
from decmesh.tolerance.explanation.factors import Factors, Selection
from decmesh.tolerance.explanation.failed_run import from_file
from decmesh.tolerance.explanation.outcome import Failure, Outcome
from decmesh.tolerance.explanation.search import CauseSearch
from decmesh.tolerance.explanation.text import SHORTER_FAULTS, Explanation
from decmesh.verdict.records.judgement import Status

FALL = Failure("fall")
VIOLATION = Failure(None, "recovery_ms <= 100")
UNPLUG = {"do": "unplug", "joint": "knee", "duration_s": 0.02}
PUSH = {"at_s": 0.5, "do": "push", "segment": "trunk", "force_n": 5}


def _search(
    fails: Callable[[dict[int, int]], bool], failure: Failure = FALL
) -> tuple[CauseSearch, Factors]:
    """Search 100 unplugs and a push, whose numbers are 0 to 99 and 100."""

    def run(selection: Selection) -> Outcome:
        return Outcome(Status.FAIL, (failure,)) if fails(dict(selection)) else Outcome(Status.PASS)

    source = read_scenario("paper")
    source.tree["event"] = [UNPLUG | {"at_s": 0.1, "every_s": 0.03, "count": 100}, PUSH]
    factors = from_file(source).factors
    search = CauseSearch(factors.events, failure, run, 200, series=factors.series)
    search.run()
    return search, factors


def test_the_smallest_scenario_has_only_the_needed_occurrences() -> None:
    search, factors = _search(lambda ticks: ticks.get(40, 0) >= 7 and ticks.get(41) == 20)
    assert factors.tables(search.smallest)["event"] == [
        UNPLUG | {"at_s": 1.3, "duration_s": 0.007},
        UNPLUG | {"at_s": 1.33},
    ]
    assert "at 1.3 s (occurrence 41 of 100)" in Explanation(search, factors).sentences()[0]


def test_a_series_of_sufficient_faults_leaves_runs_for_other_causes() -> None:
    search, factors = _search(lambda ticks: max(ticks.values(), default=0) >= 12)
    assert search.complete
    assert [dict(cause.shortest) for cause in search.causes] == [{0: 12}, {100: 12}]
    assert any("99 other occurrences" in line for line in Explanation(search, factors).sentences())


@pytest.mark.parametrize(
    ("failure", "shortest", "notes"), [(VIOLATION, 12, 1), (VIOLATION, 1, 0), (FALL, 12, 0)]
)
def test_a_shorter_fault_may_also_violate_a_requirement(
    failure: Failure, shortest: int, notes: int
) -> None:
    search, factors = _search(lambda ticks: max(ticks.values(), default=0) >= shortest, failure)
    assert Explanation(search, factors).sentences().count(SHORTER_FAULTS) == notes
