"""`measure consensus --link-trace`: its figures, its files and the options that it rejects."""

import csv
import json

import pytest

from decmesh import FailedError, measure_consensus
from tests.commands import decmesh

LINE = {"graph": "line", "boards": 3, "workers": 1}


@pytest.fixture
def trace(tmp_path):
    """One second with a delay of one tick, and an outage of 50 ms."""
    rows = (f"{i / 100},1,{int(40 <= i < 45)}\n" for i in range(100))
    (path := tmp_path / "wifi.csv").write_text("time_s,delay_ms,loss\n" + "".join(rows))
    return path


@pytest.mark.slow
def test_the_figures_follow_from_the_outage_and_the_files_name_the_log(trace, tmp_path):
    options = "--boards", "3", "--rounds", "4,60", "--workers", "1", "--out", "out", "--json"
    process = decmesh("measure", "consensus", "--link-trace", trace.name, *options, cwd=tmp_path)
    short, long = json.loads(process.stdout)["cases"]
    # A hop takes two rounds. An election fails if it needs a frame of the outage.
    assert (short["loss"], short["delay_ms"], short["election_rounds"]["p50"]) == (0.05, 1, 4)
    assert 0.048 <= short["failed_exact"] <= 0.054
    assert short["failed"] == pytest.approx(short["failed_exact"], abs=0.005)
    assert 50 < short["rounds_per_thousand_worst"] <= 56
    assert long["failed"] == long["failed_exact"] == 0
    rows = csv.DictReader((tmp_path / "out" / "consensus.csv").read_text().splitlines())
    assert [row["trace"] for row in (short, *rows)] == ["wifi.csv"] * 3
    assert "wifi.csv" in (tmp_path / "out" / "consensus.caption.txt").read_text()


@pytest.mark.slow
def test_a_sample_of_a_sparse_log_is_one_observation(tmp_path):
    rows = (f"{second},{second % 2},0\n" for second in range(45))
    (log := tmp_path / "sparse.csv").write_text("time_s,delay_ms,loss\n" + "".join(rows))
    (row,) = measure_consensus(link_trace=log, rounds=6, **LINE)
    assert row["failed"] == 0
    assert row["enabled_1_rate_low"] == pytest.approx(45 / (45 + 1.96**2), abs=1e-4)  # Wilson


@pytest.mark.slow
def test_boards_that_run_a_protocol_fail_as_often_as_the_replay(trace):
    table = measure_consensus(link_trace=trace, protocol="quorum", epochs=1000, **LINE)
    assert 0.02 < table[0]["failed_exact"] == pytest.approx(table[0]["failed"], abs=0.01)


@pytest.mark.slow
def test_an_edited_log_is_not_taken_from_the_journal(trace, tmp_path):
    def failed():
        return measure_consensus(link_trace=trace, out=tmp_path / "out", **LINE)[0]["failed"]

    assert failed() > 0
    trace.write_text(trace.read_text().replace(",1\n", ",0\n"))
    assert failed() == 0


@pytest.mark.parametrize(
    "option",
    [{"loss": 0.1}, {"exact": True}, {"bus": "can"}, {"timer": "gossip"}, {"failover": True}],
)
def test_an_option_that_the_replay_would_ignore_is_rejected(trace, option):
    with pytest.raises(FailedError, match=r"link.trace"):
        measure_consensus(link_trace=trace, **LINE, **option)


@pytest.mark.parametrize(
    ("cells", "cause"),
    [("300,0", "delay above .* 31 ms.*tick"), ("1,0.95", "95 %.*working link")],
)
def test_a_trace_that_loses_too_much_is_rejected_with_its_cause(trace, cells, cause):
    trace.write_text(f"time_s,delay_ms,loss\n0,{cells}\n1,{cells}\n")
    with pytest.raises(FailedError, match=cause) as error:
        measure_consensus(link_trace=trace, **LINE)
    assert "--loss" not in str(error.value)


@pytest.mark.slow
def test_a_delay_that_counts_as_a_loss_has_a_note(trace):
    trace.write_text(trace.read_text().replace(",1,1\n", ",300,0\n"))
    options = "--link-trace", trace.name, "--boards", "3", "--epochs", "10", "--workers", "1"
    process = decmesh("measure", "consensus", *options, cwd=trace.parent)
    assert "counts as a loss (5 samples)" in " ".join(process.stderr.split())
