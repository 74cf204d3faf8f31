"""`run`, `test` and `explain` name version 4 of the rules only where a repeat supports that."""

import pytest

from decmesh.evaluation.chain_rules import OPTION, ChainFailure
from decmesh.scenario.load import load
from tests.commands import decmesh
from tests.decmesh.cli.quick_explain import explain_without_shortening

LATE = '{at_s=0.5, do="delay", link="all", delay_ms=5}'
UNPLUG = '{at_s=3, do="unplug", joint="j5", duration_s=2.5}'
PUSH = '{at_s=5.5, do="push", segment="s8", force_n=5000, duration_s=0.3}'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("modules", "events", "helps"),
    [(8, LATE, True), (12, UNPLUG, True), (8, f"{LATE}, {PUSH}", False)],
    ids=["late", "unplug", "push-after-the-fall"],
)
def test_the_commands_agree_and_their_remedy_works(modules, events, helps, tmp_path):
    text = f"body.modules = {modules}\nelection.rounds = 60\nrun.duration_s = 6\nevent = [{events}]"
    (tmp_path / "robot.toml").write_text(text, "utf-8")
    commands = "run robot.toml --twin --no-mcap --out fall", "test robot.toml --workers 1"
    results = [decmesh(*command.split(), cwd=tmp_path) for command in commands]
    explanation = explain_without_shortening("fall", tmp_path)
    for printed in (*(result.stdout + result.stderr for result in results), explanation):
        output = " ".join(printed.split())
        assert "FAIL" in output
        assert (OPTION in output) == ("this run passes" in output) == helps, output
    assert (decmesh("test", "robot.toml", *OPTION.split(), cwd=tmp_path).returncode == 0) == helps


@pytest.mark.slow
def test_a_strict_run_is_not_promised_a_pass_with_failed_elections():
    robot = load("chain", ["link.delay_ms=7", "run.duration_s=3"])
    assert "failed-elections" in ChainFailure(robot, ["fall"], frozenset(), strict=True).hint()


@pytest.mark.slow
def test_a_refuted_claim_gets_the_hint(tmp_path):
    text = 'extends = "chain"\nelection.rounds = 60\ntolerate.delay = "5ms"'
    (tmp_path / "robot.toml").write_text(text, "utf-8")
    result = decmesh("test", "robot.toml", "--json", "--workers=1", cwd=tmp_path)
    assert (result.returncode, OPTION in result.stdout) == (24, True)


@pytest.mark.parametrize(
    ("name", "settings", "kind", "is_named"),
    [
        ("chain", [], "fall", True),
        ("chain", ["link.delay_ms=0"], "fall", False),
        ("chain", [], "failed-elections", False),
        ("chain", ["failsafe.rules=4"], "fall", False),
        ("survivor", ["failsafe.rules=3"], "fall", False),
    ],
)
def test_without_a_repeat_the_hint_is_marked_as_untested(name, settings, kind, is_named):
    hint = ChainFailure(load(name, ["link.delay_ms=5", *settings]), [kind], frozenset()).hint(None)
    assert (hint is not None) == ("no repeat" in str(hint)) == is_named


def test_an_allowed_warning_is_nothing_to_cure():
    robot = load("chain", ["link.delay_ms=5"])
    assert ChainFailure(robot, ["chatter"], frozenset()).hint(None)
    assert ChainFailure(robot, ["chatter"], frozenset(["chatter"])).hint(None) is None
