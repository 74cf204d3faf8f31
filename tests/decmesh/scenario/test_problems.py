"""The records behind the message of a `ScenarioError`."""

import pickle
import random

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.problems import SET, Problem, Problems, UnknownKey, problems_of
from decmesh.studies.study.source import attributed_to_vary
from protocol.robot.scenario import ScenarioError


def error_of(source, *settings):
    with pytest.raises(ScenarioError) as caught:
        load(str(source), list(settings))
    return caught.value


def test_splitting_a_text_loses_nothing():
    generator = random.Random(1)
    for _ in range(500):
        text = "".join(generator.choices(["a", ".", ":", ": ", " ", "; ", "\n"], k=6))
        message = Problems.of([Problem.of(text)])
        assert message == text
        assert [*map(str, message.records)] == text.split("\n")


def test_an_error_has_the_file_or_the_setting_of_each_line(tmp_path):
    file = tmp_path / "my: robot.toml"
    file.write_text('extends = "paper"\n[board.knee.servo]\nzzz = 1\n')
    error = error_of(file, "run.seed=x")
    setting, unknown = problems_of(error)
    assert (setting.source, setting.option, setting.path) == ("", SET, ["run", "seed"])
    assert (unknown.source, unknown.key) == (str(file), "board.knee.servo.zzz")
    assert isinstance(unknown, UnknownKey)
    assert "kp_nm_rad" in unknown.choices
    assert str(error) == f"{setting}\n{unknown}"


def test_a_worker_can_send_the_records():
    error = error_of("paper", "run.seed=x", "board.elbow.imu=true")
    copy = pickle.loads(pickle.dumps(error))  # noqa: S301 - as for a worker
    assert [(type(p), p.key) for p in problems_of(copy)] == [
        (type(p), p.key) for p in problems_of(error)
    ]
    assert str(copy) == str(error)


def test_only_the_errors_of_varied_keys_name_vary():
    error = error_of("paper", "run.seed=x", "run.duration_s=x", "board.elbow.imu=true")
    lines = attributed_to_vary(error, ["run.seed", "board.elbow.imu"]).splitlines()
    assert sorted(line.partition(":")[0] for line in lines) == [
        "--set run.duration_s",
        "--vary board.elbow.imu=true",
        "--vary run.seed",
    ]
