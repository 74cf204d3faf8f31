"""If `check` samples no failed election, it gives a bound that covers the true share."""

from itertools import permutations

import numpy as np
import pytest

from decmesh.prediction.agreement import agreement
from decmesh.prediction.network import election_network, wireless_elections
from decmesh.prediction.network.election_network import deliveries
from decmesh.scenario.load import load
from decmesh.tabular.confidence import upper_bound
from tests.commands import decmesh

RARE, REALTIME = "link.loss=1e-7", "run.mode=realtime"
TWO_RINGS = ["body.modules=5", 'network.spare_links=["j1-j3","j3-j5"]']
LONG_BURSTS = ["link.burst_start=5e-6", "link.burst_end=1e-4", "link.burst_loss=1"]
"""A link is silent for 1/21 of the time, in bursts that outlast a whole sample."""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings", "outcome"),
    [
        ("chain", [RARE, *TWO_RINGS, REALTIME], "several winners"),
        ("paper", [RARE, "election.protocol=quorum", REALTIME], "no winner"),
        ("wireless", [RARE, "election.rounds=10"], "several winners"),
    ],
)
def test_check_prints_the_bound_and_no_warning(name, settings, outcome):
    printed = decmesh("check", name, *(f"--set={setting}" for setting in settings)).stdout
    (line,) = (line for line in printed.splitlines() if "95 % confidence" in line)
    assert printed.startswith(f"{name}: valid;")
    assert outcome in line
    assert "--exact" not in printed
    assert "decmesh study" in printed


@pytest.mark.slow
def test_an_exact_rate_replaces_the_bound():
    """The value of an end board crosses two links, with one attempt on each."""
    printed = decmesh("check", "paper", "--set=link.loss=5e-5", "--verbose").stdout
    assert "0.010 % for the worst-placed winner" in printed
    assert "95 % confidence" not in printed


@pytest.mark.slow
def test_the_bound_counts_the_sampled_deliveries_and_not_their_reuse():
    result = agreement(load("paper", [RARE]))
    assert result.several_winners == 0.0
    assert result.failure_bound == upper_bound(0, election_network.EPOCHS_MAX)


@pytest.mark.slow
@pytest.mark.parametrize("settings", [[], ["link.loss=0.2"], ["link.delay_ms=2"]])
def test_no_bound_without_a_sample_or_with_a_failure(settings):
    assert agreement(load("paper", settings)).failure_bound is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "setting", ["election.rounds=3", "election.incomplete=keep-last", "election.protocol=quorum"]
)
def test_only_deliveries_that_may_fail_do_so_with_any_urgencies(setting):
    scenario = load("paper", ["link.loss=0.2", setting])
    network = deliveries(scenario, scenario.initial_link_faults)
    safe = np.flatnonzero(~network.may_fail)
    assert 0 < len(safe) < len(network.reached)
    for order in permutations((1.0, 2.0, 3.0)):
        enabled = network.enabled(safe, np.tile(order, (len(safe), 1)), np.ones((1, 3), dtype=bool))
        assert (enabled.sum(axis=1) == 1).all()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "frames_arrive"),
    [(["link.loss=0.012"], (1 - 0.012) ** 4), (LONG_BURSTS, (20 / 21) ** 4)],
)
def test_the_bound_covers_the_closed_form_also_with_bursts(settings, frames_arrive, monkeypatch):
    """At R = 2, the two ends learn of each other only if four frames on four links arrive."""
    monkeypatch.setattr(election_network, "EPOCHS_MAX", 60)
    failed = []
    for seed in range(150):
        scenario = load("paper", [*settings, f"run.seed={seed}"])
        failed.append(deliveries(scenario, scenario.initial_link_faults).may_fail)
    bounds = np.array([upper_bound(int(sample.sum()), len(sample)) for sample in failed])
    assert np.mean(failed) == pytest.approx(1 - frames_arrive, rel=0.15)
    assert (bounds >= 1 - frames_arrive).mean() >= 0.92  # 95 %, with a standard error of 1.8 %.


@pytest.mark.slow
def test_a_wireless_sample_that_missed_every_burst_does_not_set_the_bound():
    """On a line, two boards win whenever a link from the most urgent one is silent."""
    settings = [*LONG_BURSTS, "election.rounds=8", "election.range=1"]
    results = [agreement(load("wireless", [*settings, f"run.seed={seed}"])) for seed in range(3)]
    bounds = [result.failure_bound for result in results if result.several_winners == 0.0]
    assert bounds
    assert min(bounds) > 1 / 21 > upper_bound(0, wireless_elections.EPOCHS_MAX)
