"""Overlapping keys, seeds, and the lock on a study's folder."""

import csv
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from decmesh.studies.posture import elections
from decmesh.studies.study.design import DesignError, parse_vary, seed_key
from decmesh.studies.study.overlaps import SettingOrder, overlap_warnings, replaced_settings
from decmesh.studies.study.run import SCENARIO_RUNS, Study
from decmesh.sweep.journal import JOURNAL, Journal, study_folder
from decmesh.sweep.runner import Sweep
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import Scenario
from tests.commands import decmesh
from tests.decmesh.studies.study.pole import POLE, SerialPool, pole

HIP, ALL = "board.hip.servo.g_servo", "board.*.servo.g_servo"
HOLD_LOCK = """
import sys
from pathlib import Path
from decmesh.sweep.journal import study_folder
study_folder(Path(sys.argv[1]), "", exclusive=True)
print(flush=True)
sys.stdin.read()
"""


def orders(setting: str, other: str) -> list[Scenario]:
    """Resolve two settings in both orders, both varied and with one of them as `--set`."""
    scenarios = []
    for first, second in ((setting, other), (other, setting)):
        for settings, varied in (([], [first, second]), ([first], [second])):
            point = dict(text.split("=", 1) for text in varied)
            scenarios.append(load("paper", SettingOrder("paper", settings).for_point(point)))
    return scenarios


def warnings(settings: list[str], *vary: str) -> list[str]:
    return overlap_warnings("paper", settings, [parse_vary(text) for text in vary])


@pytest.mark.parametrize(
    ("specific", "general", "gains"),
    [
        (f"{HIP}=0.5", f"{ALL}=2", [2, 2, 0.5]),
        ("board.-1.servo.g_servo=0.5", f"{ALL}=2", [2, 2, 0.5]),
        (f"{HIP}=0.5", "board.2.servo={kd_s=0.1}", [1, 1, 0.5]),
        (f"{HIP}=0.5", "board.*.servo={g_servo=2}", [2, 2, 0.5]),
        ("board.hip.servo={g_servo=0.5}", f"{ALL}=2", [2, 2, 0.5]),
        ("board.hip.servo={kd_s=0.1}", f"{ALL}=2", [2, 2, 2]),
    ],
)
def test_the_more_specific_key_wins(specific: str, general: str, gains: list[float]) -> None:
    for scenario in orders(specific, general):
        assert [board.servo.g_servo for board in scenario.boards] == gains


@pytest.mark.parametrize("general", ["link.loss=0.1", "link.all.loss=0.1", "link=[{loss=0.1}]"])
def test_one_link_wins_over_all_links(general: str) -> None:
    for scenario in orders("link.hip-knee.loss=0.5", general):
        assert [scenario.initial_link_parameters(1, to).loss for to in (0, 2)] == [0.1, 0.5]


def test_set_options_keep_their_order() -> None:
    settings = [f"{HIP}=0.5", f"{ALL}=2"]
    assert SettingOrder("paper", settings).for_point({"link.loss": "0"}) == [
        *settings,
        "link.loss=0",
    ]


@pytest.mark.parametrize(
    "vary",
    [
        (f"{HIP}=1,2", "board.2.servo.g_servo=3,4"),
        (f"{HIP}=1:2", "board.2.servo.g_servo=3:4"),
        (f"{HIP}=1,2 board.2.servo.g_servo=3,4",),
        ("link.loss=0,0.1", "link.*.loss=0.2,0.3"),
        ("link.knee-hip.loss=0,0.1", "link.hip-knee.loss=0.2,0.3"),
        ("link.loss=0,0.1", "link.knee-hip.loss=0.2", "link.ankle-knee.loss=0.2"),
        ("election=quorum,max-consensus", "election.protocol=quorum,event-triggered"),
        ("board.hip.servo={g_servo=1},{g_servo=2}", f"{HIP}=3,4"),
    ],
)
def test_a_varied_key_that_another_overrides_is_rejected(vary: tuple[str, ...]) -> None:
    with pytest.raises(DesignError, match="has no effect, because") as error:
        warnings([], *vary)
    assert all(varied.key in str(error.value) for text in vary for varied in parse_vary(text))


@pytest.mark.parametrize(
    ("settings", "vary", "expected"),
    [
        (["link.loss=0.2"], "link.loss=0,0.1", "--set link.loss=0.2 has no effect"),
        (["board.2.servo.g_servo=1"], f"{HIP}=1:2", f"because --vary {HIP} overrides it"),
        (["board.hip.servo={g_servo=3}"], "board.*.servo={g_servo=1},{g_servo=2}", None),
        ([], "board.hip.servo.kd_s=0.1,0.2", "the scenario overrides or ignores the key"),
        (
            ["board.hip.servo={kp_nm_rad=70}", "board.hip.servo.kd_nm_s_rad=9"],
            "board.hip.servo.kd_s=0.1,0.2",
            "--set board.hip.servo.kd_nm_s_rad=9 overrides it",
        ),
        ([f"{HIP}=0.5", "run.seed=1"], f"{ALL}=1,2", None),
        ([], "run.duration_s=-1,-2", None),
    ],
)
def test_a_key_without_effect_gets_a_warning(
    settings: list[str], vary: str, expected: str | None
) -> None:
    lines = warnings(settings, vary)
    assert [expected in line for line in lines] == [True] if expected else not lines


def test_a_key_that_matters_only_at_some_points_is_accepted() -> None:
    assert not warnings([], "election.medium=wired,wireless", "election.weakest=0.1,0.2")


@pytest.mark.parametrize(("in_file", "settings", "first"), [(0, [], 1), (7, [], 7), (7, [0], 0)])
def test_seeds_count_up_from_that_of_the_scenario(
    in_file: int, settings: list[int], first: int, tmp_path: Path
) -> None:
    source = tmp_path / "pole.toml"
    source.write_text(POLE.replace("[run]", f"[run]\nseed = {in_file}") if in_file else POLE)
    with Journal(study_folder(tmp_path / "study", "")) as journal:
        sweep = Sweep(SCENARIO_RUNS, journal, SerialPool())
        study = Study(str(source), [f"run.seed={seed}" for seed in settings], sweep, seeds=2)
        assert [row["run.seed"] for row in study.run([{}])] == [first, first + 1]


def test_a_varied_table_may_set_the_seed() -> None:
    assert seed_key([parse_vary("run={seed=1},{seed=2}")]) == "run"
    assert seed_key([parse_vary("run={duration_s=1}")]) is None


def test_the_posture_study_keeps_the_seed_and_other_link_faults() -> None:
    settings = ["run.seed=50", "link.delay_ms=1", "link.loss=0.9"]
    cases = elections.grid(
        scenario="translation", settings=settings, periods_s=[0.1], losses=[0.2], seeds=2, cycles=2
    )
    assert [case.resolved.run.seed for case in cases] == [50, 50, 51]
    link = cases[-1].resolved.initial_link_parameters(0, 1)
    assert (link.delay_ticks, link.loss) == (1, 0.2)
    (line,) = replaced_settings("translation", settings, [case.settings for case in cases])
    assert "--set link.loss=0.9" in line


@pytest.mark.slow
def test_overlapping_keys_give_different_runs(tmp_path: Path) -> None:
    vary = ("--vary", f"{HIP}=0.5,1.5", "--vary", f"{ALL}=1,1.1")
    process = decmesh("study", "paper", "--set", "run.duration_s=0.1", *vary, "--out", tmp_path)
    assert (process.returncode, process.stderr) == (0, "")
    rows = csv.DictReader((tmp_path / "runs.csv").read_text().splitlines())
    assert len({row["state_sha256"] for row in rows}) == 4


@pytest.mark.slow
def test_a_folder_in_use_is_rejected_until_its_study_is_killed(tmp_path: Path) -> None:
    folder = tmp_path / "study"
    study = ("study", pole(tmp_path), "--vary", "run.seed=1,2")
    command = [sys.executable, "-c", HOLD_LOCK, str(folder)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as first:
        assert first.stdout is not None
        first.stdout.readline()
        for second in (study, ("measure", "consensus", "--boards", "3")):
            process = decmesh(*second, "--out", folder)
            assert process.returncode == ExitCode.NO_OUTPUT
            (line,) = process.stderr.splitlines()
            assert "in use by another study" in line
        first.kill()
    assert [path.name for path in folder.iterdir()] == [JOURNAL]
    assert decmesh(*study, "--out", folder).returncode == 0
