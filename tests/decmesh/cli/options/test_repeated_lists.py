"""A repeated list option keeps its last value, and a note gives the comma form."""

import re
import shlex

import pytest

from decmesh.cli.command_table import LazyCommands
from decmesh.cli.help_layout import is_argument
from decmesh.studies.election_period.run import periods_s

COMMANDS = {
    f"{name} {subname}".strip(): command
    for name, group in LazyCommands().items()
    for subname, command in getattr(group, "commands", {"": group}).items()
}
SIGNS_OF_A_LIST = re.compile(r"\w,[\w…]|\bcomma\b|\ba list\b", re.IGNORECASE)


def parse(name, *arguments, **settings):
    command = COMMANDS[name]
    required = ["paper" for each in command.params if each.required and is_argument(each)]
    return command.make_context(name, [*required, *arguments], **settings).params


def test_every_option_that_is_described_as_a_list_has_the_note(capsys):
    lists = [
        (name, option)
        for name, command in COMMANDS.items()
        for option in command.params
        if not (is_argument(option) or option.multiple or option.is_flag)
        and SIGNS_OF_A_LIST.search(f"{option.metavar} {option.help} {option.default}")
    ]
    assert {"--boards", "--measure", "--joints", "--gains"} <= {each.opts[0] for _, each in lists}
    for name, option in lists:
        flag = option.opts[0]
        assert parse(name, flag, "3", f"{flag}=5")[option.name] == "5"
        out, err = capsys.readouterr()
        assert (out, err.split()[-2:]) == ("", [flag, "3,5"]), f"{name}: end the metavar in ,…"


@pytest.mark.parametrize(
    "arguments",
    [
        "--boards 3,5",
        "--boards 3 --boards 3,5",
        "--seed 1 --seed 2",
        "--out --boards=3 --boards 5",
    ],
)
def test_there_is_no_note_unless_a_list_loses_a_value(arguments, capsys):
    parse("measure consensus", *arguments.split())
    assert capsys.readouterr().err == ""


def test_shell_completion_prints_no_note(capsys):
    parse("measure consensus", "--boards=3", "--boards=5", resilient_parsing=True)
    assert capsys.readouterr().err == ""


def test_the_comma_form_can_be_pasted(capsys):
    values = "my rules/a:A/order='x,y,z'", "b:B/order='x,y,z'"
    parse("measure consensus", *(f"--protocol={value}" for value in values))
    assert shlex.split(capsys.readouterr().err)[-1] == ",".join(values)


def test_the_comma_form_of_election_periods_can_contain_a_range():
    assert periods_s("0.1:0.2,1", tick_s=1e-3) == [*periods_s("0.1:0.2", tick_s=1e-3), 1.0]
