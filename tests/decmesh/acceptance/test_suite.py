"""`decmesh test` and `decmesh.test` on short scenarios."""

import json
import shlex
from contextlib import closing, contextmanager
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from decmesh import TestResult, test  # pytest must collect neither.
from decmesh.acceptance import suite
from decmesh.scenario.reading import tree_of
from decmesh.scenario.specification import claims_in
from decmesh.work_count import WorkCount
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytestmark = pytest.mark.slow

SHORT = 'extends = "paper"\nrun.duration_s = 0.3\n'
PUSHED = SHORT + (
    'event = [{at_s = 0.1, do = "push", segment = "trunk", force_n = -600, duration_s = 0.05}]\n'
)


def statuses(result: TestResult) -> list[str]:
    return [check.status for check in result.checks]


def test_failures_have_commands_that_reproduce_them(tmp_path: Path) -> None:
    (tmp_path / "a b.toml").write_text(f'{SHORT}require = ["agreed == 1"]\ntolerate.loss = "90%"')
    (tmp_path / "c.toml").write_text(f'{PUSHED}tolerate.loss = "1%"')
    options = "--json", "--junit", "junit.xml", "--workers", "1", "--seed", "3"
    done = decmesh("test", "a b.toml", "c.toml", *options, cwd=tmp_path)
    assert done.returncode == ExitCode.VIOLATED
    checks = json.loads(done.stdout)["checks"]
    assert [each["status"] for each in checks] == ["pass", "pass", "fail", "fail", "inconclusive"]
    assert "agreed == 1" in checks[2]["message"]
    assert json.loads(done.stdout)["format"] == 1
    assert [(each["value"], each["limit"]) for each in checks[:2]] == [(None, None), (1.0, 1.0)]
    junit = ET.parse(tmp_path / "junit.xml").getroot()  # noqa: S314
    failures = junit.findall("*/failure")
    assert len(failures) == 3
    assert all(each.text.startswith(each.get("message")) for each in failures)
    times_s = [float(case.get("time")) for case in junit]
    assert sum(times_s) == pytest.approx(float(junit.get("time")), abs=0.005)
    assert min(times_s[:4]) > 0.0
    for check in checks[2:4]:
        assert not claims_in(tree_of(str(tmp_path / check["file"])))
        repeated = decmesh(*shlex.split(check["reproduce"])[1:], cwd=tmp_path)
        assert repeated.returncode == ExitCode.VIOLATED


def test_the_progress_bar_counts_all_work(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    counts, metered_ticks = [], []

    class Watched(WorkCount):
        def end_run(self, meter, ticks):
            metered_ticks.append(meter.ticks)
            super().end_run(meter, ticks)

    @contextmanager
    def progress(_label, total):
        with closing(Watched(total)) as work:
            work.is_polled = True
            yield work
            counts.append((work._finished, work.total))

    monkeypatch.setattr(suite, "progress", progress)
    (tmp_path / "a.toml").write_text(f'{SHORT}require = ["agreed == 1"]\ntolerate.loss = "90%"')
    (tmp_path / "b.toml").write_text(f'{PUSHED}tolerate.loss = "1%"')
    test(tmp_path, out=tmp_path / "out", workers=1)
    ((finished, total),) = counts
    assert finished == total
    assert metered_ticks[0] > 20_000  # The worker has counted the follow-up.


def test_a_failure_in_the_last_file_precedes_the_claims_of_the_first(tmp_path: Path) -> None:
    (tmp_path / "a.toml").write_text(f'{SHORT}run.tick_ms = 5\ntolerate.duplicate = "1%"')
    (tmp_path / "b.toml").write_text(f'{SHORT}require = ["agreed == 1"]\ntolerate.loss = "90%"')
    done = decmesh("test", "a.toml", "b.toml", "--workers", "1", cwd=tmp_path)
    lines = [line.split()[:3] for line in done.stdout.splitlines()]
    failure = lines.index(["FAIL", "b.toml", "loss=90%:"])
    assert failure < lines.index(["PASS", "a.toml", "duplicate=1%:"])


def test_an_unfinished_test_is_inconclusive(tmp_path: Path) -> None:
    done = decmesh("test", "paper", "--time", "0.001ms", "--workers", "1", cwd=tmp_path)
    assert done.returncode == ExitCode.INCONCLUSIVE
    assert done.stdout.splitlines()[-1].startswith("INCONCLUSIVE")


@pytest.mark.usefixtures("_forked_workers")
def test_a_resumed_test_reuses_only_matching_runs(tmp_path: Path) -> None:
    file, out = tmp_path / "robot.toml", tmp_path / "out"
    file.write_text(PUSHED)
    failed = test(file, out=out, workers=1)
    journal = (out / "runs.jsonl").read_bytes()
    assert not failed
    assert test(file, out=out, workers=1) == failed
    assert (out / "runs.jsonl").read_bytes() == journal

    allowed = test(file, set={"allow": ["sole-exceeded"]}, out=out, workers=1)
    assert allowed
    assert statuses(allowed) == ["pass"]
    assert "no fault was tested" in allowed.checks[0].message


def test_a_fault_at_rest_tests_the_election_but_not_the_body(tmp_path: Path) -> None:
    file = tmp_path / "robot.toml"
    file.write_text(
        'extends = "chain"\nbody.modules = 3\nsocket = []\nrun.duration_s = 1\n'
        'board."*" = { initial_deg = 0, reference_deg = 0 }\nrequire = ["leaderless_ms <= 10"]\n'
        'event = [{at_s = 0.35, do = "unplug", joint = "leader", duration_s = 0.2}]\n'
    )
    run, gap = test(file, out=tmp_path / "a", workers=1).checks
    assert (run.status, gap.status) == ("inconclusive", "fail")
    assert "had no effect on the body" in run.message
    run, gap = test(file, set={"allow": ["lost-event"]}, out=tmp_path / "b", workers=1).checks
    assert "caused by" in gap.message
    assert "with 1 fault at rest" in run.message
    assert "no fault was tested" not in run.message


@pytest.mark.filterwarnings("ignore:trace of link")
@pytest.mark.parametrize(("loss", "text"), [(1, "with 1 fault"), (0, "no fault was tested")])
def test_a_trace_is_a_fault_if_it_affects_frames(tmp_path: Path, loss: int, text: str) -> None:
    file = tmp_path / "robot.toml"
    file.write_text(f"{SHORT}link = [{{trace = [[0, 0, 0], [0.1, 0, {loss}], [0.12, 0, 0]]}}]")
    assert text in test(file, out=tmp_path / "out", workers=1).checks[0].message


@pytest.mark.filterwarnings("ignore:trace of link")
@pytest.mark.parametrize(
    ("other", "text"), [("", "with 1 fault"), ('{link = "knee-hip", loss = 0.1}', "with 2 faults")]
)
def test_the_first_sample_of_a_trace_is_no_further_fault(
    tmp_path: Path, other: str, text: str
) -> None:
    file, trace = tmp_path / "robot.toml", "[[0, 0.002, 0], [0.1, 0.001, 0]]"
    file.write_text(f'{SHORT}link = [{{link = "ankle-knee", trace = {trace}}}, {other}]')
    assert text in test(file, out=tmp_path / "out", workers=1).checks[0].message


@pytest.mark.usefixtures("_forked_workers")
def test_two_legs_get_the_rounds_that_the_slower_leg_needs(tmp_path: Path) -> None:
    pytest.importorskip("mujoco")
    file = tmp_path / "legs.toml"
    file.write_text(
        'extends = "biped"\nrun.duration_s = 0.5\nevent = []\n'
        'link = [{link = "left_knee-left_hip", delay_ms = 1},'
        ' {link = "right_knee-right_hip", delay_ms = 2}]'
    )
    result = test(file, out=tmp_path / "out", workers=1)
    assert statuses(result) == ["fail"]
    assert "election.rounds=4" in str(result)
    assert test(file, set={"election.rounds": 4}, out=tmp_path / "more", workers=1)


@pytest.mark.parametrize(("initial_deg", "status"), [(0, "pass"), (1, "fail")])
@pytest.mark.usefixtures("_forked_workers")
def test_an_unstable_loop_gets_a_note_if_it_passes(
    tmp_path: Path, initial_deg: int, status: str
) -> None:
    settings = {"board.*.initial_deg": initial_deg, "board.ankle.servo.ki_per_s": 3}
    result = test("paper", set=settings | {"run.duration_s": 1}, out=tmp_path, workers=1)
    assert statuses(result) == [status]
    assert any("not stable with elections" in note for note in result.notes) == (status == "pass")
