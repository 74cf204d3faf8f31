import re

import pytest
from rich.console import Console

from deploy.outcome.overview import overview
from deploy.outcome.summary import summary
from tests.deploy import recordings


@pytest.fixture(scope="module")
def run():
    return summary(recordings.run("paper", "run.duration_s=0.5"), mode="twin")


def rows(run, **changes):
    console = Console(width=200, color_system=None)
    with console.capture() as captured:
        console.print(overview({**run, **changes}))
    return [line.strip().split(maxsplit=1) for line in captured.get().splitlines()]


def numbers(line):
    return [float(number) for number in re.findall(r"\d+(?:\.\d+)?", line)]


def consensus(rounds):
    epochs = sum(rounds.values())
    return {
        "epochs": epochs,
        "rounds_to_agreement": rounds,
        "enabled_0": 0,
        "enabled_1": epochs - rounds["never"],
        "enabled_2_or_more": rounds["never"],
    }


def test_the_termination_reason_comes_first(run):
    found = rows(run)
    assert "complete" in found[0][1]
    assert numbers(found[0][1]) == [500, 0.5]
    assert "Warning" not in dict(found)


@pytest.mark.parametrize(
    ("changes", "latency_ms"),
    [({}, [2, 5]), ({"simulated_s": 1.0}, [4, 10]), ({"realtime": {"round_ms": 4.0}}, [8, 20])],
)
def test_latency_is_rounds_times_round_duration(run, changes, latency_ms):
    found = dict(rows(run, consensus=consensus({"1": 1, "2": 6, "5": 1, "never": 2}), **changes))
    assert numbers(found["Consensus"]) == [8, 10]
    assert numbers(found["Winners"]) == [8, 2]
    assert numbers(found["Rounds"]) == [2, 5]
    assert numbers(found["Latency"]) == latency_ms


@pytest.mark.parametrize("elections", [None, consensus({"never": 0}), consensus({"never": 10})])
def test_no_latency_is_shown_without_agreement(run, elections):
    found = dict(rows(run, consensus=elections))
    assert "Consensus" in found
    assert not {"Rounds", "Latency"} & found.keys()


def test_warnings_precede_the_consensus_and_are_limited_per_kind(run):
    deaths = [{"kind": "board-death", "message": f"board {i}"} for i in range(20)]
    found = rows(run, verdicts=[*deaths, {"kind": "chatter", "message": "[bold]99"}])
    assert [label for label, _ in found[1:12]] == ["Warning"] * 10 + ["Consensus"]
    assert [numbers(line) for _, line in found[8:11]] == [[7], [12], [99]]
    assert found[10][1] == "[bold]99"
