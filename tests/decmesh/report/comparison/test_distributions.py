"""The curves of a comparison hide no failure, and make no protocol look infinitely fast."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.live.election_tally import ElectionTally
from decmesh.metrics.election_samples import Samples, election_samples
from decmesh.report.charts.cumulative import STEPS_MAX, cumulative, curve
from decmesh.report.comparison.measures import measure_rows
from decmesh.report.page import Figure, Remark
from decmesh.text.consensus_rows import consensus_rows
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.recordings import recording, run
from tests.decmesh.report.pages import composed

pytestmark = pytest.mark.slow
SHORT = "run.duration_s=0.5"
CUT = 'event=[{at_s=0.25, do="cut", link="knee-hip"}]'


def agreeing_until(tick, trajectory):
    """Give all boards the same estimate before a tick, as a leader that stays in office does."""
    estimate = np.full(trajectory.urgency.shape, np.nan)
    estimate[:tick] = 1.0
    return replace(trajectory, estimate=estimate, tolerance=np.zeros_like(estimate))


def drawn(*recordings):
    page, pictures = composed(*recordings)
    assert isinstance(page.distributions, Figure)
    return pictures.factories[pictures.images.index(page.distributions.images[0])]()


def final_shares(figure):
    return [[line.get_ydata()[-1] for line in axes.lines] for axes in figure.axes]


def legend(figure):
    return [" ".join(text.get_text().split()) for text in figure.legends[0].get_texts()]


def test_failed_elections_are_the_missing_share():
    healthy, cut = run("paper", SHORT), run("paper", SHORT, CUT)
    figure = drawn(recording(healthy, timed=False), recording(cut))
    assert final_shares(figure) == [[1.0, 0.6], [1.0, 0.6], [0.6]]
    assert "2 of 5" in legend(figure)[1]
    assert len(drawn(*[recording(cut, timed=False)] * 2).axes) == 2


def test_epochs_that_began_in_agreement_are_counted_and_not_drawn():
    plain = run("paper", SHORT, CUT)
    sticky = recording(agreeing_until(200, plain))
    figure = drawn(sticky, recording(plain))
    assert final_shares(figure) == [[1 / 3, 0.6]] * 3
    assert figure.axes[0].lines[0].get_ydata()[0] == 0.0
    assert "2 of 5 (40 %)" in legend(figure)[0]
    rows = dict(measure_rows([RunAnalysis(sticky), RunAnalysis(plain)]))
    assert rows["began in agreement"] == ("2 of 5 (40 %)", "0 of 5 (0 %)")
    assert rows["others: latency"][0] == "no median (2 of 3 without a result)"
    (opening,) = composed(sticky)[0].openings
    assert "2 of 5 (40 %)" in opening.notes[0]
    assert {each.detail for each in opening.headlines[:2]} == {"no median\n2 of 3 never agreed"}


@pytest.mark.parametrize(
    ("events", "detail"),
    [
        ((), "median and max\n9 elections"),
        ((CUT.replace("0.25", "0.75"),), "median\n2 of 9 never agreed"),
    ],
)
def test_the_headline_of_contested_epochs_counts_those_that_never_agreed(events, detail):
    sticky = recording(agreeing_until(100, run("paper", "run.duration_s=1", *events)))
    rounds, latency = composed(sticky)[0].openings[0].headlines[:2]
    assert (rounds.value, latency.value) == ("2", "2 ms")
    assert rounds.detail == latency.detail == detail


def test_agreement_from_the_start_does_not_hide_a_failure():
    samples = election_samples(RunAnalysis(agreeing_until(500, run("paper", SHORT, CUT))))
    assert (samples.began_in_agreement, samples.failed, samples.rounds.total) == (3, 2, 2)
    assert final_shares(cumulative([("cut", samples)])) == [[0.0], [0.0]]


def test_an_election_without_a_wall_clock_time_is_no_failure():
    recorded = recording(run("paper", SHORT))
    opened_ns = np.array(recorded.opened_ns)
    opened_ns[100] = 0
    figure = drawn(replace(recorded, opened_ns=opened_ns), recorded)
    assert final_shares(figure) == [[1.0, 1.0]] * 3
    assert "1 without a wall-clock time" in legend(figure)[0]


def test_each_leg_has_a_curve_and_a_run_without_elections_is_named():
    biped = recording(run("biped", "run.duration_s=0.2", "event=[]"))
    none = recording(run("paper", SHORT, "election.enabled=false"))
    names = [text.partition(":")[0] for text in legend(drawn(biped, none))]
    assert names == ["run 1, left leg", "run 1, right leg"]
    assert "run 2" in composed(biped, none)[0].distributions.reading
    assert composed(none, none)[0].distributions is None
    always = recording(agreeing_until(500, run("paper", SHORT)))
    assert isinstance(composed(always, always)[0].distributions, Remark)


def test_a_thinned_curve_has_exact_shares_and_keeps_the_maximum():
    values = np.random.default_rng(1).lognormal(size=5 * STEPS_MAX)
    steps, shares = curve(Samples(values, 2 * len(values)), (0.0, 1e3))
    assert len(steps) <= STEPS_MAX + 2
    assert steps[-2] == values.max()
    assert shares.tolist() == [(values <= step).sum() / (2 * len(values)) for step in steps]


def test_the_table_has_the_wall_clock_latency_of_the_runs_that_have_one():
    trajectory = run("paper", SHORT)
    timed, twin = (RunAnalysis(recording(trajectory, timed=timed)) for timed in (True, False))
    median_ms = timed.measure("wall_latency_p50_ms")
    assert dict(measure_rows([timed, twin]))["wall_latency_p50_ms"] == (f"{median_ms:.4g} ms", "-")
    assert "wall_latency_p50_ms" not in dict(measure_rows([twin, twin]))


def test_an_infinite_wall_clock_latency_counts_the_timed_elections():
    cut = RunAnalysis(recording(run("paper", SHORT, CUT)))
    rows = dict(measure_rows([cut, cut]))
    assert rows["wall_latency_max_ms"][0] == "infinite (3 of 5 timed)"


def test_the_lean_of_a_body_with_hanging_arms_is_not_shown():
    paper, arms = (RunAnalysis(run(name, SHORT)) for name in ("paper", "two-arms"))
    assert "lean_deg" in dict(measure_rows([paper, paper]))
    assert "lean_deg" not in dict(measure_rows([paper, arms]))


@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
def test_only_max_consensus_appears_under_its_name(protocol):
    other = recording(run("paper", SHORT, f"election.protocol={protocol}", "election.rounds=4"))
    page, _pictures = composed(recording(run("paper", SHORT)), other)
    assert ("Max-consensus in detail" in page.html()) == (protocol == "max-consensus")


@pytest.mark.parametrize(
    ("cut_s", "median", "text", "note"),
    [("0.25", None, "no median", "7 of 9"), ("0.75", 2, "median 2", "2 of 9")],
)
def test_terminal_and_live_page_rank_failed_contested_elections_last(cut_s, median, text, note):
    plain = run("paper", "run.duration_s=1", CUT.replace("0.25", cut_s))
    part, tally = RunAnalysis(agreeing_until(100, plain)), ElectionTally()
    rows = dict(consensus_rows(part.summary["consensus"], part, verbose=False))
    assert rows["Contested"] == f"rounds: {text} ({note} never agreed)"
    tally.add(plain.scenario.election, part.epochs, part.latency.agreement_ms)
    ranked = {"p50": median, "p99": None, "max": None}
    expected = {"rounds": ranked, "latency_ms": ranked, "failures": f"{note} never agreed"}
    assert tally.contested() == expected
