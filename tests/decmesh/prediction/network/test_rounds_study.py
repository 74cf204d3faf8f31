"""The rounds of the study that `check` advises for links with outages."""

import pytest

from decmesh.prediction.network.rounds import round_advice
from decmesh.prediction.network.rounds_study import study_arguments
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load


def outages(*spans_s: tuple[float, float]) -> str:
    """Return the setting of a trace with a delay of 1 ms and these outages."""
    steps = "".join(f",[{start_s},1,1],[{end_s},1,0]" for start_s, end_s in spans_s)
    return f"link=[{{trace=[[0,1,0]{steps}]}}]"


def advised_rounds(*settings: str) -> list[int]:
    scenario = load("paper", [*settings])
    arguments = study_arguments(scenario, settings, round_advice(scenario).rounds_needed)
    return [*map(int, arguments[arguments.index("--vary") + 1].partition("=")[2].split(","))]


@pytest.mark.parametrize(
    ("spans_s", "further"),
    [
        ([(0.8, 0.82)], [24]),
        ([(0.2, 0.22), (0.5, 0.53), (0.8, 0.81)], [34]),
        ([(0.8, 0.816)], []),
        ([(0.8, 0.895)], [99]),
        ([(0.8, 0.896)], []),
        ([(1.8, 1.82)], []),
    ],
    ids=["one", "longest", "covered", "fits the period", "exceeds the period", "after the run"],
)
def test_the_rounds_cover_the_longest_outage_if_the_period_allows(
    spans_s: list[tuple[float, float]], further: list[int]
) -> None:
    settings = "run.duration_s=1", "election.period_s=0.1", "election.rounds=4"
    assert advised_rounds(outages(*spans_s), *settings) == [4, 8, 12, 20, *further]


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
@pytest.mark.parametrize("start_s", [0.8, 0.802, 0.824])
def test_no_election_fails_with_the_most_rounds(protocol: str, start_s: float) -> None:
    trace = outages((start_s, round(start_s + 0.02, 3)))
    settings = trace, "run.duration_s=1", f"election.protocol={protocol}"
    rounds = f"election.rounds={advised_rounds(*settings)[-1]}"
    scenario = load("paper", [*settings, rounds])
    assert not epochs(simulated(scenario)).failed(scenario.election).any()
