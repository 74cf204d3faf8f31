"""A test fails if the robot fails after the end of its scenario, with or without a fault."""

from pathlib import Path

import pytest

from decmesh import test
from tests.commands import decmesh

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_forked_workers")]
UNSTABLE = {"run.duration_s": 1, "board.ankle.servo.kp_nm_rad": 60}
CUT = {"at_s": 0.9, "do": "cut", "link": "knee-hip", "duration_s": 0.002}
SIGNS = ["off-reference", "growing-sway", "sole-exceeded"]


@pytest.mark.parametrize(
    ("changes", "status"), [({}, "fail"), ({"event": [CUT]}, "fail"), ({"allow": SIGNS}, "pass")]
)
def test_a_short_run_does_not_hide_an_unstable_robot(changes, status, tmp_path: Path) -> None:
    assert test("paper", set=UNSTABLE | changes, out=tmp_path, workers=1).status == status


@pytest.mark.parametrize(
    ("kind", "limit", "status"), [("duplicate", "1%", "pass"), ("cut", "21s", "fail")]
)
def test_only_a_longer_claim_sees_a_failure_after_the_follow_up(
    kind, limit, status, tmp_path: Path
) -> None:
    """The ankle is off its reference from 18.6 s, which gives a warning 2 s later."""
    changes = UNSTABLE | {"run.duration_s": 0.2, "allow": SIGNS[1:], f"tolerate.{kind}": limit}
    result = test("paper", set=changes | {"run.tick_ms": 2}, out=tmp_path, workers=1)
    assert [check[2:4] for check in result.checks] == [("run", "pass"), (f"{kind}={limit}", status)]
    assert str(result).count("off its reference") == (status == "fail")


def test_a_fall_in_the_follow_up_cannot_be_allowed(tmp_path: Path) -> None:
    (tmp_path / "a.toml").write_text(
        'extends = "paper"\nallow = ["late-fault", "fall"]\nrun.duration_s = 2\n'
        'event = [{at_s = 1.9, do = "unplug", joint = "knee"}]'
    )
    for command, code, text in (
        ("test a.toml --workers 1", 24, "run: the body fell"),
        ("run a.toml --twin --out run", 24, "FAIL: the body fell"),
        ("explain a.toml --runs 2", 0, "FAIL: the body fell"),
        ("explain run --runs 2", 0, "FAIL: the body fell"),
    ):
        done = decmesh(*command.split(), cwd=tmp_path)
        assert (done.returncode, text in done.stdout) == (code, True), command
