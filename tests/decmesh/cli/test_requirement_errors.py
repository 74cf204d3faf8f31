"""An invalid requirement is reported with its file, like any other key."""

from pathlib import Path

import pytest

import decmesh
from tests import commands

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
ERROR = "robots/mine.toml: require: 'enrgy_j <= 5'"


@pytest.fixture(autouse=True)
def _robot(_in_empty_folder):
    Path("robots").mkdir()
    Path("robots/mine.toml").write_text('extends = "paper"\nrequire = ["enrgy_j <= 5"]')


@pytest.mark.parametrize(
    "command", ["check", "run", "test", "stress", "study --seeds 2", "new --tests"]
)
def test_a_command_names_the_file(command):
    done = commands.decmesh(*command.split(), "robots/mine.toml", cwd=Path.cwd())
    assert ERROR in done.stderr


def test_a_script_gets_the_file_or_the_name_of_a_built_in_scenario():
    with pytest.raises(decmesh.ScenarioError, match=ERROR):
        decmesh.run("robots/mine.toml")
    with pytest.raises(decmesh.ScenarioError, match=r"^paper: require: "):
        decmesh.run("paper", set={"require": ["enrgy_j <= 5"]})
