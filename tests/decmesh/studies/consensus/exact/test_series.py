"""Rules that fail only in a series of elections are found, and safe ones raise no alarm."""

import json
import re
import shutil
from pathlib import Path
from random import Random

import pytest

import decmesh
from decmesh.studies.consensus.exact import series_sample
from decmesh.studies.consensus.exact.counterexample import _reproduced_series
from decmesh.studies.consensus.exact.results import Series
from decmesh.studies.consensus.exact.series import SeriesNetwork
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh as command
from tests.decmesh.studies.consensus.exact.searches import case
from tests.decmesh.studies.without_figures import without_figures

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]

REFERENCE = Path(__file__).parents[5] / "deploy/docs/reference/exact-elections.md"
NEVER_BY_UNSAFE_RULE = {
    "Takeover": False,
    "Incumbent": False,
    "Reign": False,
    "ForgetfulLease": False,
    "Baton": False,
    "LastWord": True,
    "NoGaps": True,
}


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copy(Path(__file__).with_name("memory_rules.py"), "rules.py")


@pytest.fixture
def _few_series(monkeypatch):
    monkeypatch.setattr(series_sample, "_FULL_SAMPLE_VOTES", 1)


def measure(rule, **options):
    """Two rounds keep the search short, but leave little room for late frames."""
    options = {"boards": 3, "rounds": 4 if rule == "LastWord" else 2, "loss": 0.01} | options
    return decmesh.measure_consensus(exact=True, protocol=f"rules:{rule}", **options)


def several_winners(table):
    return next(row for row in table if row["outcome"] == "several winners")


def documented_test(table, monkeypatch):
    """Return the manual's test, with `table` as the result of its measurement."""
    section = REFERENCE.read_text().partition("### In a test")[2]
    names = {}
    exec(re.search(r"```python\n(.*?)```", section, re.DOTALL)[1], names)  # noqa: S102
    monkeypatch.setattr(decmesh, "measure_consensus", lambda **_: table)
    return next(value for name, value in names.items() if name.startswith("test_"))


@pytest.mark.parametrize(("rule", "never"), NEVER_BY_UNSAFE_RULE.items())
def test_an_unsafe_rule_fails_the_documented_test_and_on_the_robot(rule, never, monkeypatch):
    table = measure(rule, out="out")
    row = several_winners(table)
    assert (row["never"], row["fewest_lost"] == "never", row["pattern"]) == (never, never, None)
    assert [each for each in table if each["series_pattern"]] == [row]
    with pytest.raises(AssertionError, match="enabled: "):
        documented_test(table, monkeypatch)()
    (file,) = Path("out").glob("several-winners-series-*.toml")
    *earlier, last = decmesh.run(file).epochs.enabled.sum(axis=1)
    assert max(earlier, default=0) <= 1 < last


@pytest.mark.parametrize("rule", ["Ballot", "Bonus", "CautiousLease"])
def test_a_safe_rule_passes_the_documented_test(rule, monkeypatch):
    documented_test(measure(rule), monkeypatch)()


def test_a_limited_search_gets_the_sample_and_fails_the_documented_test(monkeypatch):
    monkeypatch.setattr("decmesh.studies.consensus.exact.budget.WORK_MAX", 60_000)
    table = measure("Takeover")
    row = several_winners(table)
    assert row["fewest_lost"].startswith("not with up to")
    assert row["series_pattern"]
    row["series_pattern"] = None
    with pytest.raises(AssertionError, match="not with up to"):
        documented_test(table, monkeypatch)()


@pytest.mark.parametrize(("graph", "arcs", "timeout"), [("ring", 2, 3), ("line", 1, 40)])
def test_a_timeout_is_shrunk_to_one_cut_of_its_length(graph, arcs, timeout):
    series = series_sample.sample(case(f"rules:Takeover/timeout={timeout}", graph)).failure
    assert series.only_loses_frames
    assert [len(each.lost) for each in series.elections] == [2 * arcs] * timeout


@pytest.mark.usefixtures("_few_series")
def test_boards_share_no_class_variable_that_changes_only_in_a_series():
    found = series_sample.sample(case("rules:LateOwner"))
    assert (found.failure, found.error) == (None, None)


def test_random_series_have_the_same_winners_on_the_robot():
    """Max-consensus has several winners under most faults, and they depend on each frame."""
    network, random = SeriesNetwork(case(rounds=3)), Random(1)
    kind = series_sample._Kind(1, 6, (1, 2), late=True, restarts=True)
    obstacles = []
    for _ in range(12):
        elections = series_sample._series(network, kind, random)
        winners = list(network.winners(elections))
        if ends := [count for count, each in enumerate(winners, 1) if len(each) > 1]:
            series = Series(tuple(elections[: ends[-1]]), winners[ends[-1] - 1])
            obstacles.append(_reproduced_series(network.case, series, "").obstacle)
    assert obstacles.count(None) >= 5
    assert all(each is None or "one tick" in each for each in obstacles)


def test_the_terminal_qualifies_never_and_names_a_failing_scenario(tmp_path):
    options = "--exact --boards 3 --rounds 2 --protocol rules:NoGaps --out out"
    printed = command("measure", "consensus", *options.split(), cwd=tmp_path).stdout
    assert re.search(r"several winners +not by .*\n +loss alone *\n +in a series", printed)
    assert "knee is unplugged" in printed
    assert max(map(len, printed.splitlines())) <= 80
    name = re.search(r"scenario: (several-winners-series\S+)", printed)[1]
    done = command("run", f"out/{name}", "--twin", "--no-mcap", cwd=tmp_path)
    assert "several_enabled == 0 is violated" in done.stdout


def test_a_series_on_another_network_has_a_reason_for_its_missing_scenario():
    options = "--exact --graph ring --boards 3 --rounds 2 --protocol rules:Takeover --json"
    process = without_figures("measure", "consensus", *options.split())
    (scenario,) = json.loads(process.stdout)["scenarios"]
    assert (process.exit_code, scenario["file"]) == (ExitCode.OK, None)
    assert "line of three" in scenario["obstacle"]


@pytest.mark.usefixtures("_few_series")
def test_an_exception_in_a_series_fails_the_documented_test(caplog, monkeypatch):
    table = measure("OneMessageEach", rounds=2)
    assert several_winners(table)["never"]
    with pytest.raises(AssertionError, match=r"rule fails in a series: .*AssertionError"):
        documented_test(table, monkeypatch)()
    assert re.search(r"sampled series.*AssertionError", caplog.text)
