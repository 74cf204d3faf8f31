"""Spare links in scenarios, in the analyses of `check`, and in the results of a run."""

import json
from pathlib import Path

import pytest

import decmesh
from decmesh.check.text.redundancy_text import redundancy_warnings
from decmesh.metrics.network.redundancy import lost_redundancy
from decmesh.prediction.loop.cuts import cut_loops, cut_stability
from decmesh.prediction.network.rounds import rounds_after_fault
from decmesh.prediction.redundancy import redundancy, suggest_spare_links
from decmesh.recording.trajectory import simulated
from decmesh.scenario.inverse_tables import scenario_tables
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario
from decmesh.scenario.writing import toml
from decmesh.tolerance.plans.faults import Impairment, Plan
from decmesh.tolerance.plans.subject import Subject
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.judgement import Status
from protocol.robot.scenario import ScenarioError
from protocol.robot.states import State
from tests.decmesh.metrics.network.failure_text import described


def _spares(*links: str) -> str:
    return f"network.spare_links={json.dumps(links)}"


def _run(*settings: str) -> RunAnalysis:
    run = simulated(load("ring", ["run.duration_s=1.5", *settings]))
    return RunAnalysis(run, follow_up=FollowUpPolicy.TEST, strict=True)


@pytest.mark.parametrize(
    ("name", "links", "message"),
    [
        ("paper", ["ankle-toe"], "invalid link 'ankle-toe'"),
        ("paper", ["all"], "invalid link 'all'"),
        ("paper", ["hip-hip"], "to itself"),
        ("paper", ["knee-ankle"], "already a link"),
        ("paper", ["ankle-hip", "hip-ankle"], "listed twice"),
        ("can-fd", ["ankle-hip"], "shared line"),
        ("wireless", ["ankle-hip"], "wireless"),
        ("biped", ["left_ankle-right_hip"], "same leg"),
        ("two-arms", ["ankle-hip", "hip-left_elbow"], "hip has 5 links"),
    ],
)
def test_an_unsupported_spare_link_is_rejected(name: str, links: list[str], message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        load(name, [_spares(*links)])


@pytest.mark.parametrize("value", ["ankle-hip", "[hip-ankle]"])
def test_an_override_needs_no_quotes(value: str) -> None:
    assert load("paper", [f"network.spare_links={value}"]).spare_links == ((0, 2),)


@pytest.mark.slow
def test_an_unsided_name_applies_to_both_legs_and_is_saved(tmp_path: Path) -> None:
    scenario, file = load("biped", [_spares("ankle-hip")]), tmp_path / "saved.toml"
    file.write_text(toml(scenario_tables(scenario)))
    assert scenario.spare_links == load(str(file)).spare_links == ((0, 2), (3, 5))
    assert load(str(file), ["body.legs=1"]).spare_links == ((0, 2),)


@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
@pytest.mark.parametrize("rounds", ["", ', rounds="auto"'])
def test_default_rounds_suffice_after_a_cut(protocol: str, rounds: str) -> None:
    election = f'election={{protocol="{protocol}"{rounds}}}'
    scenario = load("two-arms", [_spares("ankle-left_elbow"), election])
    assert scenario.election.rounds >= (12 if protocol == "quorum" else 6)


@pytest.mark.quick_cases(0, 2)
@pytest.mark.parametrize("delay_ms", [4, 5, 10])
def test_the_suggestion_leaves_no_bridge_and_no_late_detour(delay_ms: int) -> None:
    delay = f"board.*.lumped_delay_ms={delay_ms}"
    suggestion = suggest_spare_links(load("two-arms", [delay]))
    assert suggestion is not None
    changed = load("two-arms", [delay, _spares(*suggestion.links), *suggestion.settings])
    result = redundancy(changed)
    assert changed == suggestion.scenario
    assert result is not None
    assert (result.bridges, result.late_detours, result.fix) == ((), (), ())


def test_a_detour_stabilises_the_cut_of_hardware() -> None:
    ring = load("hardware", [_spares("ankle-hip")])
    verdicts = {cut.link: cut.stable for cut in cut_stability(cut_loops(ring, ring))}
    assert verdicts == {"ankle-knee": True, "knee-hip": True, "ankle-hip": True}


@pytest.mark.slow
@pytest.mark.parametrize("delay_ms", [2, 3])
def test_a_detour_is_reported_late_if_a_board_holds_its_samples(delay_ms: int) -> None:
    run = _run(f"board.*.lumped_delay_ms={delay_ms}").trajectory
    result = redundancy(run.scenario)
    assert result is not None
    assert bool(result.late_detours) == (run.state[500, 0] == State.HOLDING) == (delay_ms == 2)
    assert all(cut.stable for cut in cut_stability(cut_loops(run.scenario, run.scenario)))


@pytest.mark.slow
def test_a_bridged_permanent_cut_is_reported_and_needs_no_recovery() -> None:
    cut = 'event=[{at_s=0.3, do="cut", link="knee-hip"}]'
    run = _run(cut, "run.duration_s=4", 'require=["recovery_ms <= 200"]')
    assert lost_redundancy(run.trajectory) == [("link knee-hip", 0.3, None, 1)]
    assert (run.status, list(run.verdicts)) == (Status.PASS, [])


@pytest.mark.slow
def test_elections_that_loss_fails_are_not_attributed_to_a_bridged_cut() -> None:
    lossy, split = _run("link.loss=0.5"), _run("event.0.link=all")
    assert lossy.election_failures is not None
    assert split.election_failures is not None
    assert "cut" not in described(lossy.election_failures)
    assert "cut" in described(split.election_failures)


@pytest.mark.parametrize("rounds", [[], ["election.rounds=auto"]])
@pytest.mark.parametrize(
    ("link", "needed"),
    [("delay_ms=0.2", 4), ('link="knee-hip", jitter_ms=3', 5), ("trace=[[0,0,0],[1,2,0]]", 6)],
)
def test_only_a_ring_gets_rounds_for_its_delays(link: str, needed: int, rounds: list[str]) -> None:
    settings = [f"link=[{{{link}}}]", *rounds]
    ring = load("ring", settings)
    assert ring.election.rounds == rounds_after_fault(ring) == needed
    assert load("ring", [*settings, "election.protocol=quorum"]).election.rounds == 4 * needed
    assert load("paper", settings).election.rounds == 2


def test_added_faults_do_not_change_the_rounds() -> None:
    plan = Plan(impairment=Impairment("jitter", 3))
    assert Subject(read_scenario("ring"), 1.0).scenario_of(plan).election.rounds == 2


@pytest.mark.parametrize(
    ("fault", "is_dead"),
    [
        ('link=[{link="ankle-hip", loss=1}]', True),
        ('link=[{link="ankle-hip", trace=[[0,40,0]]}]', True),
        ('event=[{link="hip-ankle", do="cut", at_s=1, one_way=true}]', True),
        ('event=[{link="ankle-hip", do="cut", at_s=1, duration_s=1}]', False),
        ('link=[{link="ankle-hip", trace=[[0,0,1],[1,0,0]]}]', False),
    ],
)
def test_a_dead_spare_link_is_no_redundancy(fault: str, *, is_dead: bool) -> None:
    ring = load("hardware", [_spares("ankle-hip"), fault])
    result = redundancy(ring)
    assert result is not None
    assert result.bridges == ("ankle-knee", "knee-hip") * is_dead
    assert ("permanently down" in "".join(redundancy_warnings(ring, result))) == is_dead
    assert all(cut.stable for cut in cut_stability(cut_loops(ring, ring))) != is_dead


@pytest.mark.slow
@pytest.mark.parametrize("delay_ms", [9, 30])
def test_a_slow_trace_gets_longer_lumped_delays_only_if_stable(delay_ms: int) -> None:
    ring = load("ring", [f'link=[{{link="ankle-hip", trace=[[0,0,0],[1,{delay_ms},0]]}}]'])
    (warning,) = redundancy_warnings(ring, redundancy(ring))
    assert f"ankle needs {delay_ms + 3} ms" in warning
    assert ("lumped_delay_ms=" in warning) == ("unstable" not in warning) == (delay_ms == 9)


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "text"), [("loss=1", "loss 100 %"), ("delay_ms=1", "rounds=3")])
def test_a_cut_with_a_faulty_detour_is_named(fault: str, text: str) -> None:
    settings = f'link=[{{link="ankle-hip", {fault}}}]', "election.rounds=2"
    failures = _run(*settings).election_failures
    assert failures is not None
    assert "ankle-knee cut" in described(failures)
    assert text in described(failures)


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_pass_with_failed_elections_names_the_remedy(tmp_path: Path) -> None:
    file = tmp_path / "slow.toml"
    file.write_text('extends = "paper"\nrun.duration_s = 1\n[[link]]\ndelay_ms = 1')
    result = decmesh.test(file, out=tmp_path / "out", workers=1)
    assert result
    assert "election.rounds=4" in str(result)


@pytest.mark.slow
@pytest.mark.parametrize("robot", [["paper"], ["chain", "body.modules=5"]], ids=lambda r: r[0])
@pytest.mark.parametrize(
    "fault",
    ["link.delay_ms=1", "link.delay_ms=4", "link.jitter_ms=2", "link=[{trace=[[0,2,0],[1,4,0]]}]"],
)
def test_suggested_settings_cover_the_delay_of_the_spare_links(robot, fault):
    name, *settings = *robot, fault, "election.rounds=6"
    _, links, needed = suggest_spare_links(load(name, settings))
    assert redundancy(load(name, [*settings, _spares(*links), *needed])).fix == ()
