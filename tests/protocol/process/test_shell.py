"""Printed commands give a real shell the intended words."""

import os
import subprocess
from random import Random

import pytest

from decmesh.api.arguments import ARGUMENTS
from decmesh.option_names import spelling
from decmesh.scenario.option_setting import spelled_settings
from protocol.process.shell import command_line, quote_path, set_options
from protocol.process.streams import one_line, padded_to_wrap

LETTERS = "ab  '\"\\$`*?[]{}()<>|&;#~!=-,\n\t\x1b\u202eé\udcff"


def words_in_shell(line: str) -> list[str]:
    output = subprocess.check_output(["bash", "-c", f"printf '%s\\0' {line}"])
    return [os.fsdecode(word) for word in output.split(b"\0")[:-1]]


@pytest.mark.parametrize("width", [20, 47, 80])
def test_any_words_survive_escaping_and_wrapping(width):
    rng = Random(width)
    words = ["".join(rng.choices(LETTERS, k=rng.randrange(12))) for _ in range(500)]
    printed = padded_to_wrap(one_line(command_line(words)), width)
    assert words_in_shell(printed) == words


def test_an_apostrophe_before_a_command_does_not_split_its_path():
    line = f"the board's log: decmesh log {quote_path('my runs/a b c')}"
    for width in range(16, 60):
        assert words_in_shell(padded_to_wrap(line, width).split("decmesh")[1]) == [
            "log",
            "my runs/a b c",
        ]


def test_a_path_cannot_be_taken_for_an_option():
    assert words_in_shell(quote_path("-my run")) == ["./-my run"]
    assert quote_path("runs/paper-1") == "runs/paper-1"


def test_settings_keep_their_quotes_brackets_and_stars():
    settings = ["board.*.lumped_delay_ms=12", "require=['a <= 1', \"b > 2\"]"]
    assert words_in_shell(set_options(settings)) == ["--set", settings[0], "--set", settings[1]]


def test_quoted_settings_become_python_arguments():
    settings = ["board.*.lumped_delay_ms=12", "run.mode=lockstep"]
    assert spelled_settings(settings) == set_options(settings)
    with spelling(ARGUMENTS):
        changes = spelled_settings(settings)
    assert changes == "set={'board.*.lumped_delay_ms': 12, 'run.mode': 'lockstep'}"
