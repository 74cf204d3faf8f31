"""A printed remedy can be followed at once, on the paper's robot and on a chain."""

import ast
import re
import shlex
import textwrap
from pathlib import Path
from typing import NamedTuple

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.messages.suggested_table import table_text
from decmesh.scenario.reading import read_scenario
from decmesh.studies.study.design import parse_vary, points
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.options import StressOptions
from decmesh.tolerance.stress_test import StressTest
from decmesh.tuning.problems import run_problems
from decmesh.tuning.standing import simulate
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh

ROOT = Path(__file__).parents[3]
ROBOTS = {"paper": ("paper", "ankle-hip"), "chain": ("chain --set body.modules=3", "j1-j3")}
"""The arguments that select each robot, and a spare link for it."""
RUN = "run {robot} --twin --no-mcap --duration 0.3"
SHORT = "{robot} --set run.duration_s=0.1 --workers 1"


class Remedy(NamedTuple):
    command: str
    pattern: str
    appended: str = r"\1"
    removed: str = ""
    exit_code: int = ExitCode.OK


REMEDIES = {
    "delay": Remedy(f"{RUN} --delay 5ms", r"need (--set \S+)"),
    "few rounds": Remedy(
        f"{RUN} --set election.rounds=1",
        r"use at least (\d+)\b(?!, or a plug)",  # A free socket has its own note.
        r"--set election.rounds=\1",
    ),
    "short period": Remedy(
        f"{RUN} --set election.rounds=2 --set election.period_s=0.002",
        r"increase (election.period_s) to (\S+)",
        r"--set \1=\2",
    ),
    "spare link": Remedy(
        RUN + """ --set 'network.spare_links=["{spare}"]' --set bus.kind=can-fd""",
        r"; set (bus\S+) and (\S+)",
        r"--set \1 --set \2",
    ),
    "cable loss": Remedy(
        f"{RUN} --cable-loss 1%", r"replace --cable-loss with (\S+)", r"\1 1%", "--cable-loss 1%"
    ),
    "check --loss": Remedy(
        "check {robot} --resolved --loss 1%", r"e\.g\. (--set [^\s;]+)", removed="--loss 1%"
    ),
    "test --allow": Remedy(
        f"test {SHORT} --allow chatter", r"e\.g\. (--set [^\s;]+)", removed="--allow chatter"
    ),
    "study --duration": Remedy(
        "study {robot} --seeds 2 --workers 1 --measure energy_j --duration 1",
        r"e\.g\. (--set [^\s;]+)",
        removed="--duration 1",
    ),
    "rows of a claim": Remedy(
        f"stress {SHORT} --runs 3 --rows cut --tolerate cut=5ms",
        r"e\.g\. (--tolerate '.*?')",
        removed="--rows cut --tolerate cut=5ms",
        exit_code=ExitCode.VIOLATED,  # Three runs confirm no claim.
    ),
}


def output_of(command, folder):
    done = decmesh(*shlex.split(command), cwd=folder)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


@pytest.mark.slow
@pytest.mark.parametrize(("robot", "spare"), ROBOTS.values(), ids=ROBOTS)
@pytest.mark.parametrize("remedy", REMEDIES.values(), ids=REMEDIES)
def test_a_remedy_is_accepted_and_not_advised_again(remedy, robot, spare, tmp_path):
    command = remedy.command.format(robot=robot, spare=spare)
    _, output = output_of(command, tmp_path)
    advice = re.search(remedy.pattern, output)
    assert advice, output
    changed = f"{command.replace(remedy.removed, '')} {advice.expand(remedy.appended)}"
    code, output = output_of(changed, tmp_path)
    assert code == remedy.exit_code, output
    assert not re.search(remedy.pattern, output)


@pytest.mark.parametrize(
    ("options", "fix"),
    [
        ("--twin --cable-loss 1%", "replace --twin with --namespaces"),
        ("--twin --realtime-priority", "replace --twin with --realtime"),
        ("--pace 1 --realtime-priority", "replace --pace with --realtime"),
        ("--realtime-priority", "add --realtime"),
    ],
)
def test_an_advised_option_replaces_those_that_exclude_it(options, fix, tmp_path):
    assert fix in output_of(f"run paper {options}", tmp_path)[1]


@pytest.mark.slow
def test_no_message_advises_a_setting_that_zsh_takes_for_a_pattern():
    unquoted = re.compile(r"(?<!\S)(--)?set ([\w.]*\*[\w.*]*=|[\w.]+=[^\s'\"]*[\[*{])")
    for package in ("deploy/decmesh", "module_agent", "plant_server", "protocol"):
        for file in (ROOT / package).rglob("*.py"):
            if "set " in (source := file.read_text(encoding="utf-8")):
                for node in ast.walk(ast.parse(source)):
                    if isinstance(node, ast.Constant) and isinstance(node.value, str):
                        assert not unquoted.search(node.value), f"{file}:{node.lineno}"


@pytest.mark.parametrize("name", ROBOTS)
def test_the_advice_of_stress_suits_a_built_in_scenario(name, tmp_path):
    traits = StressTest(read_scenario(name), StressOptions()).traits
    assert (traits.built_in, traits.accepts_two_legs) == (name, name == "paper")
    file = tmp_path / f"{name}.toml"
    file.write_text(table_text({"loss": "10%"}, traits.built_in), encoding="utf-8")
    assert StressTest(read_scenario(str(file)), StressOptions()).traits.built_in is None


@pytest.mark.parametrize(
    ("options", "is_advised"),
    [
        (StressOptions(rows=("unplug hip",)), False),
        (StressOptions(rows=("unplug *hip",)), True),
        (StressOptions(rows=("unplug",), runs=6), False),
        (StressOptions(claims=(parse_claim("unplug hip=5ms"),)), False),
        (StressOptions(claims=(parse_claim("unplug=5ms"),)), True),
    ],
)
def test_stress_advises_two_legs_only_if_its_options_suit_them(options, is_advised):
    assert StressTest(read_scenario("paper"), options).traits.accepts_two_legs == is_advised


@pytest.mark.parametrize("tick_ms", [0.5, 2])
def test_the_duration_for_an_event_after_the_end_is_accepted(tick_ms):
    settings = [f"run.tick_ms={tick_ms}", 'event=[{at_s=12.346, do="unplug", joint="hip"}]']
    with pytest.raises(ScenarioError, match="duration_s to") as caught:
        load("paper", settings)
    assert load("paper", [*settings, f"run.duration_s={str(caught.value).split()[-1]}"]).events


@pytest.mark.slow
def test_check_prints_a_whole_file_for_a_built_in_scenario(tmp_path):
    (text,) = re.findall(
        r"(?s) +extends = .*?spare_links = .*?\n", decmesh("check", "paper", "--verbose").stdout
    )
    (file := tmp_path / "ring.toml").write_text(textwrap.dedent(text), encoding="utf-8")
    assert load(str(file)).spare_links


@pytest.mark.slow
def test_a_template_omits_the_empty_socket_of_a_chain(tmp_path):
    assert output_of("firmware board --template minimal --scenario chain", tmp_path)[0] == 0
    assert not load(str(tmp_path / "board" / "robot.toml")).sockets


def test_a_problem_that_check_prints_does_not_refer_to_check():
    run = simulate(load("paper", ["bus.kind=can", "bus.bit_rate=125000"]), 0.3)
    (overload,) = (line for line in run_problems(run) if "overloaded" in line)
    assert "decmesh check" not in overload


@pytest.mark.parametrize(
    ("vary", "is_integer"),
    [
        ("body.modules=2:4", True),
        ("election.rounds=2:9", True),
        ("bus.bit_rate=9600:2000000", True),
        ("board.hip.link.mass_kg=28:32", False),
        ("board.*.params.gain=1:3", False),
    ],
)
def test_only_an_integer_key_has_whole_samples(vary, is_integer):
    values = [value for point in points([parse_vary(vary)], 5) for value in point.values()]
    assert {value.isdecimal() for value in values} == {is_integer}
