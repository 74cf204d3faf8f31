"""A repeated test lists what has changed since the last finished test of the same file."""

import json
import os
import shutil
from pathlib import Path

import pytest

import decmesh
from decmesh.acceptance import baselines
from decmesh.acceptance.changes import ONLY_CHECKS, OTHER_CAUSE, SAME_MOTION
from protocol.process.exit_codes import ExitCode
from tests import commands

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")]

SHORT = 'extends = "paper"\nrun.duration_s = 1\nrun.tick_ms = 5\n'
ROBOT = SHORT + 'require = ["energy_j <= 100", "epochs <= 5"]\n'
SLOW, FAST = (f"{ROBOT}election.period_s = {period_s}\n" for period_s in (0.2, 0.1))
PERIOD = "election.period_s", "0.2", "0.1"
LAW = """
from gains import KP
class Law:
    def __init__(self, config, table=None): pass
    def torque_nm(self, seen): return -KP * seen.error_rad
"""


def judged(text, name="robot.toml", **options):
    Path(name).write_text(text)
    return decmesh.test(name, workers=1, **options)


def printed(*arguments):
    return commands.decmesh("test", "--workers", "1", *arguments, cwd=Path.cwd())


def rows(result, kind):
    return [tuple(change[2:]) for change in result.changes if change.kind == kind]


def restored(content):
    """Return a folder that has only a `test.json`."""
    Path("gate").mkdir()
    Path("gate/test.json").write_text(content if isinstance(content, str) else json.dumps(content))
    return "gate"


@pytest.fixture
def stored():
    return json.loads((judged(SLOW, out="first").folder / "test.json").read_text())


def test_the_changes_are_those_between_two_separate_runs():
    first = judged(SLOW)
    old = decmesh.run("robot.toml")
    second = judged(FAST)
    new = decmesh.run("robot.toml")
    assert (first.baselines, first.changes) == ({}, [])
    assert second.baselines == {"robot.toml": first.folder / "test.json"}
    assert rows(second, "setting") == [PERIOD]
    before, now = (run.measures["epochs"] for run in (old, new))
    assert rows(second, "check") == [("epochs <= 5", f"PASS {before}", f"FAIL {now}")]
    energies_j = [run.measures["energy_j"] for run in (old, new)]
    assert rows(second, "value") == [("energy_j <= 100", *(f"PASS {e:.6g}" for e in energies_j))]
    assert ("energy_j", *(f"{e:.4g} J" for e in energies_j)) in rows(second, "measure")
    assert not second.remarks


def test_terminal_json_and_python_agree(stored):
    def repeat(test, *arguments, **options):
        shutil.rmtree("gate", ignore_errors=True)
        restored(stored)
        return test(*arguments, **options)

    result = repeat(judged, FAST, out="gate")
    as_json = repeat(printed, "robot.toml", "--out", "gate", "--json")
    terminal = repeat(printed, "robot.toml", "--out", "gate")
    assert as_json.returncode == terminal.returncode == ExitCode.VIOLATED
    assert json.loads(as_json.stdout) == result.as_json() | {"files": ["gate/test.json"]}
    lines = [line.split() for line in terminal.stdout.splitlines()]
    assert ["Changes", "since", "gate/test.json"] in lines
    assert PERIOD in rows(result, "setting")
    for _, _, name, before, now in result.changes:
        assert f"{name} {before} {now}".split() in lines
        assert f"{name}: {before} -> {now}" in str(result)


def test_an_unchanged_test_prints_and_stores_the_same():
    Path("robot.toml").write_text(SLOW)
    first = printed("robot.toml", "--out", "gate").stdout, Path("gate/test.json").read_bytes()
    second = printed("robot.toml", "--out", "gate").stdout, Path("gate/test.json").read_bytes()
    assert first == second
    assert not Path("gate", baselines.PREVIOUS).exists()


def test_the_baseline_is_the_latest_test_of_the_same_file():
    Path("other").mkdir()
    judged(ROBOT)
    Path("robot.toml").write_text(SLOW)
    Path("arm.toml").write_text(SHORT)
    both = decmesh.test("arm.toml", Path("robot.toml").absolute(), workers=1)
    assert not judged(SHORT, "other/robot.toml").baselines
    result = judged(FAST, "./robot.toml")
    assert result.baselines == {"./robot.toml": both.folder / "test.json"}
    assert rows(result, "setting") == [PERIOD]


def test_the_tests_of_other_scenarios_are_not_opened():
    first = judged(SLOW)
    for number in range(2 * baselines.FILES_READ_MAX):
        (folder := Path(f"runs/test-robot-2-20990101-000000-{number}")).mkdir()
        (folder / "test.json").write_text("damaged")
    result = judged(SLOW)
    assert (result.baselines, result.remarks) == ({"robot.toml": first.folder / "test.json"}, [])


@pytest.mark.parametrize("out", [None, "gate"])
def test_a_stopped_test_does_not_replace_the_baseline(out):
    judged(SLOW, out=out)
    for _ in range(2):
        stopped = judged(FAST, out=out, time_s=1e-6)
        assert (stopped.complete, stopped.changes) == (False, ())
    assert rows(judged(FAST, out=stopped.folder), "setting") == [PERIOD]
    assert judged(FAST, out=out).changes == []


def test_a_folder_with_further_files_is_still_rejected(stored):
    Path(restored(stored), "notes.txt").touch()
    with pytest.raises(decmesh.FailedError, match="not empty"):
        judged(SLOW, out="gate")
    assert sorted(os.listdir("gate")) == ["notes.txt", "test.json"]  # noqa: PTH208


def test_edits_of_events_and_requirements_are_listed():
    push = 'event = [{at_s = 0.1, do = "push", segment = "trunk", duration_s = 0.05, force_n = %s}]'
    judged(SHORT + push % 5)
    assert rows(judged(SHORT + push % 6), "setting") == [("event.push.force_n", "5", "6")]
    result = judged(f'{SHORT}description = "new"\nrequire = ["agreed == 1"]\n{push % 6}')
    assert rows(result, "check") == [("agreed == 1", "-", "PASS 1")]
    assert [name for name, *_ in rows(result, "setting")] == ["description"]
    assert result.remarks == [f"robot.toml: {SAME_MOTION}"]


def test_an_edited_law_is_a_change_and_no_machine_is_stored(tmp_path):
    Path("law.py").write_text(LAW)
    Path("gains.py").write_text("KP = 300")
    Path("robot.toml").write_text(
        f'{SHORT}rig.host = "127.0.0.77"\n[board.hip]\ncontroller = "law:Law"\n'
        f'params.table = "{tmp_path}/table.csv"\n'
    )

    def repeat():
        return json.loads(printed("robot.toml", "--json").stdout)

    text = Path(repeat()["files"][0]).read_text()
    assert "table.csv" in text
    assert tmp_path.name not in text
    assert "127.0.0.77" not in text
    Path("law.py").write_text(LAW.replace("-KP", "-1.1 * KP"))
    settings = [each["name"] for each in repeat()["changes"] if each["kind"] == "setting"]
    assert settings == ["board.hip.controller (SHA-256)"]
    Path("gains.py").write_text("from pathlib import Path\nKP = float(Path('kp.txt').read_text())")
    Path("kp.txt").write_text("310")
    result = repeat()
    settings = [each["name"] for each in result["changes"] if each["kind"] == "setting"]
    assert (settings, result["remarks"]) == (["gains.py (SHA-256)"], [])
    assert repeat()["changes"] == []
    Path("kp.txt").write_text("320")
    assert repeat()["remarks"] == [f"robot.toml: {OTHER_CAUSE}"]


def test_a_folder_shows_a_changed_check_before_other_changes():
    Path("tests").mkdir()
    for period_s in (0.2, 0.1):
        for name, text in zip("abcd", [SHORT] * 3 + [ROBOT], strict=True):
            Path(f"tests/{name}.toml").write_text(f"{text}election.period_s = {period_s}")
        lines = printed("tests").stdout.splitlines()
    assert [line.split()[0] for line in lines if line.rstrip().endswith(" now")] == [
        f"tests/{name}.toml" for name in "dab"
    ]
    assert "Changes in 1 more scenario; --json lists all" in lines


@pytest.mark.parametrize(
    "content",
    ["", '{"checks": [', "[]", "[" * 100_000, '{"format": 2, "complete": true, "checks": []}'],
    ids=["empty", "cut", "list", "deep", "later"],
)
def test_a_damaged_file_gives_a_remark_and_is_kept(content):
    result = judged(SLOW, out=restored(content))
    (remark,) = result.remarks
    assert result.passed
    assert remark.startswith("gate/test.json: not compared")
    assert Path("gate/test.kept-1.json").read_text() == content


@pytest.mark.parametrize("inputs", ["", "[{}, []]", "[SCENARIO, [{}]]", "[SCENARIO, 3]"])
def test_damaged_settings_leave_the_checks(stored, inputs):
    run = stored["runs"]["robot.toml"]
    run["inputs"] = inputs.replace("SCENARIO", json.dumps(json.loads(run["inputs"])[0]))
    result = judged(FAST, out=restored(stored))
    assert [name for name, *_ in rows(result, "check")] == ["epochs <= 5"]
    assert result.remarks == [f"robot.toml: {ONLY_CHECKS}"]


def test_the_code_that_an_earlier_test_names_is_not_run():
    Path("law.py").write_text(LAW.replace("from gains import KP", "KP = 300"))
    judged(f'{SHORT}board.hip.controller = "law:Law"')
    Path("law.py").write_text("open('imported', 'w')")
    assert ("board.hip.controller", "law:Law", "-") in rows(judged(SHORT), "setting")
    assert not Path("imported").exists()


@pytest.mark.parametrize("options", [[], ["--json"]])
def test_the_text_of_an_earlier_test_stays_text(stored, options):
    stored["checks"][1]["name"] = "[/red]\x1b[2J\n\ud800"
    done = printed("robot.toml", "--out", restored(stored), *options)
    assert done.returncode == ExitCode.OK
    escaped = r"[/red]\x1b[2J\n\ud800"
    assert (json.dumps(escaped) if options else escaped) in done.stdout
