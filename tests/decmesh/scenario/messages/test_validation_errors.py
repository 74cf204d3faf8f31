"""Validation errors give the key, the value and the fix, and name the setting that caused them."""

import random
import re
from typing import get_args

import pytest
from pydantic import TypeAdapter, ValidationError

from decmesh.scenario.key_completion import complete_key, setting_keys, tables_in
from decmesh.scenario.load import load, resolved
from decmesh.scenario.messages.key_suggestions import similar_keys
from decmesh.scenario.messages.validation_errors import error_lines
from decmesh.scenario.reading import read_scenario
from decmesh.scenario.schema.event_tables import AnyEvent
from decmesh.scenario.settings import put, value_of
from protocol.robot.scenario import ScenarioError

RAW = re.compile(
    r"(?i:(input|string|list|value|tuple) should|input tag|extra inputs|field required|value error)"
    r"|Unable to extract|discriminator|\^[(\[]|Expected `|`\$|\[key\]|function-|\wTable\b"
    r"|is not valid here"
)
WRONG = (
    *("nonsense", "'2'", "''", "5ms", "Né e", "true", "-1", "0", "1.5", "1e300", "nan", "9" * 400),
    *("[]", "[1]", "['a', {}]", "{}", "{a=1}", "{'a b'=[{}]}", "[{a=1}]", "2020-01-01"),
    *('\'["push", "x"]\'', "{kind='x'}", "{kind='sines'}"),
)


def errors_of(*settings: str, source: str = "paper") -> str:
    with pytest.raises(ScenarioError) as caught:
        load(source, list(settings))
    return str(caught.value)


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("run.pace=20%", "'20%' is not a number; write a fraction, e.g. 0.2 for 20%"),
        ("link.knee-hip.loss=2", "2 is too large; use at most 1"),
        ("link.knee-toe.loss=1", "unknown joint 'toe'; choose from ankle, knee, hip"),
        ("board.*.servo.kd_s=-1", "-1 is too small; use at least 0"),
        ("board.hip.imu=yes", "'yes' is not true or false; write e.g. true"),
        ("run.engine=mujocco", "'mujocco' is not a valid choice; did you mean 'mujoco'?"),
    ],
)
def test_an_error_in_a_setting_names_the_setting_and_not_the_file(setting, message):
    assert errors_of(setting) == f"--set {setting.partition('=')[0]}: {message}"


def test_a_conflict_names_the_settings_instead_of_the_built_in_file():
    assert errors_of("election.period_s=0.002").startswith(
        "paper with election.period_s changed: election.rounds: "
    )


def test_an_error_in_a_file_still_names_the_file(tmp_path):
    path = tmp_path / "mine.toml"
    path.write_text("extends = 'paper'\nduration = 2\n", encoding="utf-8")
    assert errors_of("run.seed=-1", source=str(path)).splitlines() == [
        "--set run.seed: -1 is too small; use at least 0",
        f"{path}: duration: unknown key; did you mean 'run.duration_s'?",
    ]


def test_a_key_that_was_assigned_in_python_is_named():
    source = read_scenario("paper")
    put(source.tree, "link.loss", 2)
    with pytest.raises(ScenarioError, match=r"^setting link\.loss: 2 is too large"):
        resolved(source, assigned=["link.loss"])


@pytest.mark.parametrize(
    ("wrong", "right"),
    [
        ("duration", "run.duration_s"),
        ("run.duration", "run.duration_s"),
        ("durtion", "run.duration_s"),
        ("loss", "link.loss"),
        ("links.loss", "link.loss"),
        ("link.knee-hip.delay", "link.knee-hip.delay_ms"),
        ("latency", "link.delay_ms"),
        ("seed", "run.seed"),
        ("kp", "board.*.servo.kp_nm_rad"),
        ("servo.Kp", "board.*.servo.kp_nm_rad"),
        ("hip.kp", "board.hip.servo.kp_nm_rad"),
        ("board.hip.kp", "board.hip.servo.kp_nm_rad"),
        ("board.1.servo.ki", "board.1.servo.ki_per_s"),
        ("board.servo.kp_nm_rad", "board.*.servo.kp_nm_rad"),
        ("board.imu", "board.*.imu"),
        ("mass", "board.*.link.mass_kg"),
        ("elektion.period_ms", "election.period_s"),
        ("run.protocol", "election.protocol"),
    ],
)
def test_a_wrong_key_suggests_the_right_one(wrong, right):
    assert f"; did you mean {right!r}?" in errors_of(f"{wrong}=1")


@pytest.mark.slow
def test_a_dropped_letter_suggests_the_key():
    generator = random.Random(1)
    keys = [key for key in setting_keys() if len(key.rpartition(".")[2]) > 6]
    for key in generator.sample([key for key in keys if not key.startswith("event")], 40):
        dropped = len(key) - generator.randint(3, 6)
        assert key in similar_keys(key[:dropped] + key[dropped + 1 :])


def test_keys_complete_for_any_board_link_and_event():
    assert complete_key("run.du") == ["run.duration_s"]
    assert complete_key("board.neck.servo.kp") == ["board.neck.servo.kp_nm_rad"]
    assert {"board.*.imu", "board.hip.imu"} <= set(complete_key("board."))
    assert complete_key("link.knee-hip.l") == ["link.knee-hip.loss"]
    assert complete_key("event.0.force") == ["event.0.force_n"]


@pytest.mark.slow
def test_no_key_gives_raw_validation_text():
    generator = random.Random(1)
    for key in setting_keys():
        for value in generator.sample(WRONG, 4) if not key.startswith("event") else ():
            try:
                load("paper", [f"{key}={value}"])
            except ScenarioError as error:
                assert not RAW.search(str(error)), (key, value)  # noqa: PT017 - some are valid
                assert "paper.toml" not in str(error), (key, value)  # noqa: PT017


@pytest.mark.slow
def test_no_event_gives_raw_validation_text():
    adapter = TypeAdapter(AnyEvent)
    events = [{}, {"do": "nonsense"}, {"do": 3}, 3]
    for table in tables_in(AnyEvent):
        for kind in get_args(table.model_fields["do"].annotation):
            keys = [*table.model_fields, "nonsense"]
            events += ({"do": kind, key: value_of(text)} for key in keys for text in WRONG)
    for event in events:
        lines = []
        try:
            adapter.validate_python(event)
        except ValidationError as error:
            lines += error_lines(error, AnyEvent)
        for line in lines:
            assert not RAW.search(line), event
            assert "; " in line, event


@pytest.mark.parametrize(
    ("named", "existing"),
    [
        ("do='loss', loss=0.2", "do='faults', loss=0.2"),
        (
            "do='loss', probability=0.2, link='knee-hip', one_way=true, duration_s=1",
            "do='faults', loss=0.2, link='knee-hip', one_way=true, duration_s=1",
        ),
        ("do='delay', delay_ms=5, jitter_ms=1", "do='faults', delay_ms=5, jitter_ms=1"),
        ("do='delay', time_ms=5, protected=true", "do='faults', delay_ms=5, protected=true"),
        (
            "do='translate', by_m=0.02, stimulus={kind='prts'}",
            "do='translation', peak_to_peak_m=0.02, stimulus={kind='prts'}",
        ),
    ],
)
def test_a_command_name_gives_the_same_scenario_as_the_existing_event(named, existing):
    one, other = (load("paper", [f"event=[{{at_s=1, {keys}}}]"]) for keys in (named, existing))
    assert one == other


@pytest.mark.parametrize(
    ("line", "fix"),
    [
        ('require = ["fell == 0"]', "move it above the first table"),
        ("event = []", "move it above the first table"),
        ('election = "quorum"', "set it at the top level"),
        ('cut = "1s"', "a claim needs the line [tolerate] above it"),
    ],
)
def test_a_line_that_joins_the_last_table_gets_its_fix(tmp_path, line, fix):
    file = tmp_path / "robot.toml"
    file.write_text(f'extends = "paper"\n[run]\nseed = 2\n{line}\n')
    assert errors_of(source=str(file)).endswith(fix)


@pytest.mark.parametrize(
    ("setting", "key"),
    [
        ("failsafe.enabled=false", "mode"),
        ("election.clock=gossip", "timer"),
        ("board.hip.clock.boot_ms=30", "start_up_ms"),
        ("network.loss=0.1", "link.loss"),
    ],
)
def test_a_key_of_another_table_does_not_hide_the_fitting_one(setting, key):
    assert key in errors_of(setting)


@pytest.mark.parametrize("setting", ["repeats=0", "repeats='a'", "threshold_rad=-1", "unknown=1"])
def test_an_invalid_parameter_of_a_protocol_is_attributed_to_its_setting(tmp_path, setting):
    file = tmp_path / "robot.toml"
    file.write_text('extends = "paper"\nelection.protocol = "event-triggered"\n')
    error = errors_of(f"election.params.{setting}", source=str(file))
    assert error.startswith(f"--set election.params.{setting.partition('=')[0]}: event-triggered: ")
