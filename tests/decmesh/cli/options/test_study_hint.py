"""`measure consensus` takes no robot, so it points the user of a scenario to a study."""

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("options", "robot"),
    [("paper", "paper"), ("--graph paper", "paper"), ("--graph my.toml", "my.toml")],
)
def test_a_scenario_gets_the_command_of_a_study(options, robot, tmp_path):
    result = decmesh("measure", "consensus", *options.split(), cwd=tmp_path)
    assert result.returncode == ExitCode.BAD_INPUT
    assert f"decmesh study {robot} --vary link.loss=" in result.stderr


@pytest.mark.parametrize("graph", ["line", "paper"])
def test_a_valid_graph_keeps_the_error_of_another_option(graph, tmp_path):
    (tmp_path / "paper").write_text("a b\nb c\n", "utf-8")
    result = decmesh("measure", "consensus", "--graph", graph, "--loss", "abc", cwd=tmp_path)
    assert result.returncode == ExitCode.BAD_INPUT
    assert "--loss 'abc' is invalid" in result.stderr
