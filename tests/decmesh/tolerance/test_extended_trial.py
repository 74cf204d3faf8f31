"""A claim about a lasting fault holds only if the motion settles under it."""

import json
from time import monotonic

import pytest

import decmesh
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.trials.extended_trial import ExtendedTrial
from tests.commands import decmesh as command

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_forked_workers")]
MARGINAL = """extends = "paper"
run = {tick_ms = 2, duration_s = 0.004}
board.ankle = {initial_deg = -0.1, servo.ki_per_s = 1.7}
board.knee.initial_deg = 0
board.hip.initial_deg = 0
"""
"""It settles, unless its links are 4 ms late. The sway then grows too slowly to show in 20 s."""
SOUND = {"run.tick_ms": 5, "run.duration_s": 0.01}


@pytest.fixture
def marginal(tmp_path):
    (tmp_path / "marginal.toml").write_text(MARGINAL)
    return str(tmp_path / "marginal.toml")


def delay_claim(scenario, out, settings=(), limit="4ms", **options):
    result = decmesh.stress(
        scenario, set=dict(settings), tolerate={"delay": limit}, out=out, workers=1, **options
    )
    return result.claims[0]


def journal_lines(folder):
    return (folder / "runs.jsonl").read_text().splitlines()


def test_the_extended_trial_is_the_one_that_fails_as_an_event(marginal, tmp_path):
    """After 20 s, the harmless delay of `knee-hip` has the largest sway."""
    gain = {"board.ankle.servo.ki_per_s": 1.6}

    def fails(link):
        event = {"event": [{"at_s": 0, "do": "faults", "link": link, "delay_ms": 10}]}
        result = decmesh.test(marginal, set=gain | event, out=tmp_path / link, workers=1)
        return result.status == "fail"

    assert list(filter(fails, ("ankle-knee", "knee-hip", "all"))) == ["ankle-knee"]
    claim = delay_claim(marginal, tmp_path / "claim", gain, limit="10ms")
    assert (claim.status, claim.runs, claim.followed_s) == ("fails", claim.runs_to_confirm, 160)
    assert "10 ms delay on ankle-knee" in claim.finding.faults[0]
    fewer = delay_claim(marginal, tmp_path / "claim", gain, limit="10ms", runs=3)
    assert (fewer.status, fewer.finding, fewer.followed_s) == ("fails", claim.finding, 160)


@pytest.mark.parametrize("has_trace", [False, True])
def test_the_finding_reproduces_the_failure(has_trace, tmp_path):
    """Beyond the run, the trace has a loss that the follow-up does not replay."""
    (tmp_path / "link.csv").write_text("time_s,delay_ms,loss\n0,0,0\n1,0,0.01\n")
    trace = 'link = [{link = "all", trace = "link.csv"}]\n' * has_trace
    (tmp_path / "a.toml").write_text(f'{MARGINAL}{trace}tolerate.delay = "4ms"\n')
    done = command("test", "a.toml", "--workers", "1", "--json", "--junit", "a.xml", cwd=tmp_path)
    own, check = json.loads(done.stdout)["checks"]
    assert (done.returncode, own["status"], check["status"]) == (24, "pass", "fail")
    assert check["claim"]["finding"]["kinds"] == ["growing-sway"]
    assert "in a follow-up of 80 s" in (tmp_path / "a.xml").read_text()
    assert ("duration_s = 84.004" in (tmp_path / check["file"]).read_text()) != has_trace
    again = command("test", check["file"], "--workers", "1", cwd=tmp_path)
    assert (again.returncode, "growing-sway" in again.stdout) == (24, True)


@pytest.mark.parametrize("kind", ["growing-sway", "late-fault"])
def test_allow_waives_the_extension_as_for_an_event(kind, marginal, tmp_path):
    claim = delay_claim(marginal, tmp_path / "out", allow=[kind])
    assert (claim.status, claim.followed_s) == ("holds", 20)


def test_a_sway_that_still_rises_leaves_the_claim_unconfirmed(marginal, tmp_path):
    settings = {"board.ankle.servo.ki_per_s": 1.58, "tolerate.delay": "4ms"}
    result = decmesh.test(marginal, set=settings, out=tmp_path / "out", workers=1)
    _, check = result.checks
    assert (check.status, check.claim.followed_s) == ("inconclusive", 320)
    assert "still rising" in check.claim.undecided
    assert check.claim.undecided in check.message


def test_a_claim_without_its_extension_does_not_hold_until_it_is_resumed(tmp_path, monkeypatch):
    run = Sweep.run

    def late(sweep, cases, on_result):
        if isinstance(cases, list) and isinstance(cases[0], ExtendedTrial):
            sweep.deadline = monotonic() - 1.0
        return run(sweep, cases, on_result)

    with monkeypatch.context() as patch:
        patch.setattr(Sweep, "run", late)
        stopped = delay_claim("paper", tmp_path, SOUND, "5ms")
    assert stopped.runs == stopped.runs_to_confirm
    assert (stopped.status, stopped.complete, stopped.followed_s) == ("unconfirmed", False, None)
    stored = len(journal_lines(tmp_path))
    for _ in range(2):  # The extension is no run of the budget, and is stored like any other.
        claim = delay_claim("paper", tmp_path, SOUND, "5ms", runs=stopped.runs_to_confirm + 2)
        assert (claim.status, len(journal_lines(tmp_path))) == ("holds", stored + 1)
        assert claim.followed_s >= 20


def test_only_lasting_faults_are_extended_and_a_drift_keeps_its_follow_up(tmp_path):
    claims = {"cut-all": "5ms", "imu-drift": "0.001deg/s"}
    settings = SOUND | {"run.duration_s": 0.005}
    result = decmesh.stress("paper", set=settings, tolerate=claims, out=tmp_path, workers=1)
    assert [(claim.status, claim.followed_s) for claim in result.claims] == [
        ("holds", None),
        ("holds", 20),
    ]
    assert any("drift of hip.imu" in note and "still drifts" in note for note in result.notes)
