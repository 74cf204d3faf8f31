"""The summary of a comparison states only differences that its sample supports."""

from random import Random

import pytest

from decmesh.studies.consensus.case import Epoch
from decmesh.studies.consensus.network import BatchResult, run_batch, split_into_batches
from decmesh.studies.consensus.rates import mean_of, rate_of
from decmesh.studies.consensus.run import ConsensusRow, rows
from decmesh.studies.consensus.verdict import NO_FINDING, UNEQUAL_ROUNDS, summary_lines
from tests.decmesh.studies.consensus.test_comparison import case, row
from tests.decmesh.studies.consensus.timed_cases import timed_row
from tests.decmesh.studies.without_figures import without_figures


def findings(*results):
    return [line.strip() for line in summary_lines(results, 1000)[1:-1]]


def measured(epochs, *arguments, seed=3, **options):
    single = case(*arguments, **options)._replace(epochs=epochs, seed=seed)
    return next(rows([single], map(run_batch, split_into_batches([single]))))


@pytest.fixture(scope="module")
def plain():
    return row(loss=0.1)


def drawn(template, random, protocol, rounds, epochs, failures):
    """Return a row with random outcomes, of which the costs are skewed."""
    failed = rate_of([random.random() < failures for _ in range(epochs)], independent=True)
    several = rate_of([random.random() < failures / 2 for _ in range(epochs)], independent=True)
    time, traffic = (mean_of([random.expovariate(0.1) for _ in range(epochs)]) for _ in range(2))
    return template._replace(
        protocol=protocol,
        rounds=rounds,
        failed=failed.value,
        failed_rate=failed,
        rates=template.rates._replace(enabled_2_or_more=several),
        mean_decision_ms=time,
        mean_bytes=traffic,
        safe_rounds=None,
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("contenders", "round_counts", "epochs"), [(2, 1, 4), (2, 1, 100), (2, 20, 30), (6, 3, 30)]
)
def test_equal_contenders_rarely_differ(plain, contenders, round_counts, epochs):
    random, trials = Random(1), 100

    def differs():
        settings = [(f"p{n}", r + 1) for n in range(contenders) for r in range(round_counts)]
        return findings(*(drawn(plain, random, *each, epochs, 0.3) for each in settings))

    assert sum(differs() != [NO_FINDING] for _ in range(trials)) <= 0.05 * trials


@pytest.mark.slow
def test_one_protocol_with_two_seeds_rarely_differs_from_itself():
    def sample(seed):
        options = {"loss": 0.3, "protocol": "event-triggered", "bus": "can", "seed": seed}
        label = f"event-triggered/{seed % 2}"
        return [measured(30, rounds=r, **options)._replace(protocol=label) for r in (2, 4)]

    found = [findings(*sample(2 * n), *sample(2 * n + 1)) for n in range(40)]
    assert sum(each != [NO_FINDING] for each in found) <= 2


def test_a_real_difference_is_found_at_the_largest_r_that_shows_it(plain):
    random = Random(1)
    shares = {("a", 2): 0.5, ("b", 2): 0.9, ("a", 4): 0.0, ("b", 4): 0.3, ("a", 8): 0, ("b", 8): 0}
    results = [drawn(plain, random, *key, 200, share) for key, share in shares.items()]
    expected = f"with R = 4, a fails less often than b: 0.0% against {results[3].failed:.1%}"
    assert findings(*results)[0] == expected


def rate_findings(plain, *contenders):
    """Return the findings on contenders with equal costs, each as (protocol, R, failures)."""
    costs = {"mean_decision_ms": plain.mean_decision_ms, "mean_bytes": plain.mean_bytes}
    results = (drawn(plain, Random(1), name, r, 200, share) for name, r, share in contenders)
    return [line.partition(":")[0] for line in findings(*(r._replace(**costs) for r in results))]


def test_more_rounds_earn_no_credit(plain):
    assert rate_findings(plain, ("a", 8, 0.0), ("b", 4, 0.5)) == [UNEQUAL_ROUNDS]
    assert rate_findings(plain, ("a", 8, 0.0), ("b", 4, 0.0)) == [NO_FINDING]
    assert rate_findings(plain, ("a", 4, 0.0), ("b", 8, 0.5)) == [
        "with R = 4 and 8, a fails less often than b",
        "with R = 4 and 8, a has several winners less often than b",
    ]


def test_a_quorum_is_credited_for_its_guarantee_with_any_rounds(plain):
    assert rate_findings(plain, ("quorum", 8, 0.0), ("b", 4, 0.5)) == [
        "with R = 8 and 4, quorum has several winners less often than b"
    ]


def test_a_contender_with_more_rounds_hides_no_difference_between_the_others(plain):
    found = rate_findings(plain, ("a", 8, 0.0), ("b", 4, 0.2), ("c", 4, 0.8))
    assert found[0] == "with R = 4, b fails less often than c"


def test_an_advantage_in_time_or_traffic_names_its_failures():
    hasty, careful = (
        timed_row(protocol=name, timer="plant", loss=0.3, epochs=30)
        for name in ("max-consensus", "quorum")
    )
    costs = [line for line in findings(hasty, careful) if " times " in line]
    assert hasty.failed > 0.0
    assert costs[0].startswith("with R = 1 and 2, max-consensus decides 2.0 times faster")
    both = f"{hasty.failed:.1%} and {careful.failed:.1%} of their elections fail"
    assert all(line.endswith(both) for line in costs)


@pytest.mark.parametrize(
    ("failures", "expected"),
    [
        ((0.7, 0.0), ["slow fails less often", "fast decides 4.0 times faster"]),
        ((0.0, 0.7), ["fast decides 4.0 times faster", "fast fails less often"]),
    ],
)
def test_failures_come_first_if_the_faster_contender_has_more(
    plain: ConsensusRow, failures: tuple[float, float], expected: list[str]
) -> None:
    results = (
        drawn(plain, Random(1), name, 12, 200, share)._replace(mean_decision_ms=mean_of([ms] * 200))
        for name, ms, share in zip(("fast", "slow"), (25.0, 100.0), failures, strict=True)
    )
    claims = [line.partition(" than ")[0] for line in findings(*results)[:2]]
    assert claims == [f"with R = 12, {claim}" for claim in expected]


def test_failed_elections_count_in_the_costs():
    single = case(protocol="event-triggered")
    epochs = [
        Epoch(0, 1, 1, bytes=10, decided_ticks=2),
        Epoch(1, None, 2, bytes=30, decided_ticks=8),
    ]
    (found,) = rows([single], [BatchResult(single, epochs)])
    assert (found.mean_bytes.value, found.mean_decision_ms.value) == (20, 5)


def test_an_upper_bound_gives_no_exact_ratio(plain):
    def speed(*safe_rounds):
        pairs = zip(("max-consensus", "quorum"), (safe_rounds[0], None), safe_rounds, strict=True)
        return findings(
            *(
                plain._replace(protocol=name, rounds_per_thousand_worst=exact, safe_rounds=safe)
                for name, exact, safe in pairs
            )
        )[0]

    assert "max-consensus decides in 5 ms, and quorum in ≤ 10 ms" in speed(5, 10)
    assert "quorum decides at least 2.0 times faster than max-consensus: ≤ 5" in speed(10, 5)


def test_buses_are_compared_in_the_hardest_setting():
    results = [
        row(boards=n, loss=q, bus=bus)
        for n in (3, 5)
        for q in (0.1, 0)
        for bus in ("can", "can-fd")
    ]
    heading, line, _ = summary_lines(results, 1000)
    assert heading == "Summary for line, 5 boards, 10% loss:"
    ratio = results[4].safe_ms / results[5].safe_ms
    assert f"bus can-fd decides {ratio:.1f} times faster than bus can:" in line


def test_no_summary_without_two_whole_contenders(plain):
    faulted = plain._replace(protocol="quorum", faulted_epochs=1)
    for results in ([plain], [plain, row(rounds=5, loss=0.1)], [plain, faulted]):
        assert summary_lines(results) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("graph", "boards", "loss", "options"),
    [("line", 6, 0.2, {"bus": "can-fd"}), ("ring", 5, 0.3, {}), ("tree", 7, 0.1, {"delay": 1})],
)
def test_a_quorum_reaches_the_goal_in_the_stated_time(graph, boards, loss, options):
    advised = row(graph, boards, loss, protocol="quorum", **options)
    rounds = advised.safe_rounds
    found = measured(5000, graph, boards, loss, protocol="quorum", rounds=rounds, **options)
    assert found.failed_rate.low <= 0.001
    assert found.decision_ms.max == pytest.approx(advised.safe_ms)


@pytest.mark.slow
def test_the_command_ends_with_the_summary(tmp_path):
    options = "--graph line --boards 4 --loss 20% --protocol max-consensus,quorum --workers 1"
    output = without_figures("measure", "consensus", *options.split(), "--out", tmp_path).stdout
    summary, files = output.split("Summary for line, 4 boards, 20% loss:\n")[1].split("\n\n")
    assert 1 <= sum(not line.startswith("    ") for line in summary.splitlines()) <= 3
    assert files.strip().endswith("consensus.csv")
