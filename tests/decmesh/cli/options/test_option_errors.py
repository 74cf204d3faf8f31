"""An invalid value of an option is reported with the value, the problem and the fix."""

import shlex

import pytest
import typer

from decmesh.cli.application import app
from decmesh.cli.options.option_errors import usage_message
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("measure consensus --epochs auto", "'auto' is not a whole number"),
        ("measure consensus --epochs 0", "'0' is too small; use at least 1"),
        ("keys --days 200000", "'200000' is too large; use at most 36500"),
        ("run paper --pace fast", "'fast' is not a number"),
    ],
)
def test_an_invalid_number_is_named(command, message):
    result = decmesh(*command.split())
    assert result.returncode == ExitCode.BAD_INPUT
    assert f"': {message}; see decmesh" in result.stderr


@pytest.mark.parametrize(
    ("options", "setting"),
    [
        ("--loss 20%", "link.loss=0.2"),
        ("--loss=0.3", "link.loss=0.3"),
        ("--delay 0.007s", "link.delay_ms=7"),
        ("--duration 500ms", "run.duration_s=0.5"),
        ("--seed 7", "run.seed=7"),
        ("--link-trace 'my ping.log'", 'link.trace="my ping.log"'),
        ("--allow foot-slip --allow chatter", 'allow=["foot-slip", "chatter"]'),
        ("--allow --json", 'allow=["chatter"]'),
        ("--loss 20", "link.loss=0.1"),
        ("--seed x", "run.seed=2"),
        ("--loss", "link.loss=0.1"),
    ],
)
def test_the_hint_for_an_option_of_run_has_the_typed_value_if_it_is_valid(options, setting):
    arguments = ["check", "paper", *shlex.split(options)]
    with pytest.raises(typer.TyperException) as caught:
        app(arguments, standalone_mode=False)
    problem, _, hint = usage_message(caught.value, arguments).partition("e.g. ")
    assert (f"{arguments[-1]!r} is also invalid" in problem) == (arguments[-1] in {"20", "x"})
    assert shlex.split(hint) == ["--set", setting]
