"""A stress test confirms no upper limit on a gap without an end."""

import pytest

import decmesh

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_forked_workers")]
QUORUM = {
    "body.modules": 3,
    "election.protocol": "quorum",
    "run.tick_ms": 5,
    "run.duration_s": 0.2,
}
BRIEF = QUORUM | {"election.period_s": 0.05, "run.duration_s": 0.06}


def stress(folder, settings, limit, **options):
    settings = settings | {"require": [limit]}
    return decmesh.stress("chain", set=settings, out=folder, workers=1, **options)


@pytest.mark.parametrize("limit_ms", [3000, 60_000])
def test_a_permanent_gap_of_the_scenario_fails_its_baseline(tmp_path, limit_ms):
    settings = QUORUM | {"event": [{"at_s": 0.15, "do": "cut", "link": "all"}]}
    result = stress(tmp_path, settings, f"leaderless_ms <= {limit_ms}", tolerate="loss=5%")
    assert result.baseline is not None
    assert result.claims[0].status != "holds"


@pytest.mark.parametrize(
    ("limit", "status"), [("leaderless_ms <= 60000", "unconfirmed"), ("overlap_ms == 0", "holds")]
)
def test_a_permanent_cut_confirms_no_limit_on_its_gap(tmp_path, limit, status):
    (claim,) = stress(tmp_path, BRIEF, limit, tolerate="cut-all=permanent").claims
    assert claim.status == status
    assert ("ended with no leader" in (claim.undecided or "")) == (status == "unconfirmed")
