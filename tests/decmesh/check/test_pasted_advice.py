"""Each line of options that `check` prints takes effect, and no trial run has refuted its advice.

`DECMESH_ADVISED_ROBOTS=100` tries more random robots.
"""

import os
import re
import shlex
from random import Random

import pytest
from typer.testing import CliRunner

from decmesh.check.overrides import NO_ELECTIONS, merged
from decmesh.check.trial_run import trial_problems
from decmesh.cli.application import app
from decmesh.scenario.load import load
from decmesh.verdict.records.judgement import Status
from tests.decmesh.prediction.network.ping_logs import round_trips, write_log

ROBOTS = int(os.environ.get("DECMESH_ADVISED_ROBOTS", "8"))
OPTION = r"--set (?:'[^']*'|[^\s;,]+)"
KNEE_DELAY, ALL_DELAYS = "board.knee.lumped_delay_ms=24", "board.*.lumped_delay_ms=7"


def troubled_robot(seed, folder):
    """Return settings for `paper` with a poor network, and often with poor gains or feet."""
    draw = Random(seed)
    networks = [
        [f"link.loss={draw.choice([0.1, 0.3, 0.6])}"],
        [f"link.delay_ms={draw.choice([2, 6, 12])}"],
        ["bus.kind=can", f"link.loss={draw.choice([0, 0.15])}"],
        [write_log(folder / "log.txt", round_trips("wifi", 300, seed))],
    ]
    bodies = [
        f"board.knee.servo.kd_nm_s_rad={draw.randint(45, 90)}",
        f"board.*.lumped_delay_ms={draw.randint(25, 45)}",
        "board.ankle.foot={ahead_m=0.2,behind_m=0.01}",
    ]
    network = networks[seed % len(networks)]
    return ["run.duration_s=5", *network, *draw.sample(bodies, draw.randint(1, 2))]


def takes_effect(option, line, settings):
    """Return whether an option holds to the end of its line, on one board at least."""
    pasted = load("paper", [*settings, *line])
    others = [each for each in line if each != option]
    is_kept = load("paper", [*settings, *others, option]) == pasted
    return is_kept or load("paper", [*settings, *others]) != pasted


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(ROBOTS))
def test_the_printed_options_of_a_random_robot_hold(seed, tmp_path):
    settings = troubled_robot(seed, tmp_path)
    arguments = ["check", "paper", "--verbose", *(f"--set={each}" for each in settings)]
    printed = CliRunner().invoke(app, arguments, catch_exceptions=False).stdout
    lines = {
        text: [shlex.split(each)[1] for each in re.findall(OPTION, text)]
        for text in printed.splitlines()
    }
    assert any(lines.values()) or "trial run" in printed
    for text, line in lines.items():
        assert all(takes_effect(option, line, settings) for option in line), text
        if text.startswith(("verified", "expected")):
            problems = trial_problems(load("paper", [*settings, *line]))
            assert Status.FAIL not in [each.status for each in problems], text
            assert text.startswith("verified") == (not problems)
            assert all(v == line for k, v in lines.items() if k.startswith("recommended"))


@pytest.mark.parametrize(
    ("first", "later", "kept"),
    [
        (KNEE_DELAY, ALL_DELAYS, False),
        (ALL_DELAYS, KNEE_DELAY, True),
        (KNEE_DELAY, "board.*.servo.g_servo=2", True),
        ("election.rounds=4", "election.rounds=8", False),
        ("election.rounds=4", NO_ELECTIONS, False),
    ],
)
def test_an_override_is_dropped_if_a_later_one_replaces_it(first, later, kept):
    assert merged((first,), [later]) == (first,) * kept + (later,)


def test_the_property_detects_a_replaced_option():
    assert not takes_effect(KNEE_DELAY, [KNEE_DELAY, ALL_DELAYS], [])
    assert takes_effect(ALL_DELAYS, [ALL_DELAYS, KNEE_DELAY], [])
