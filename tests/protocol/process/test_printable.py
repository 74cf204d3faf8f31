"""Control characters in untrusted text are escaped on every stream."""

import json
import subprocess
import sys

import pytest

from protocol.process.streams import one_line, printable, printable_json

PRINT_PROGRAM = """
import sys
from protocol.process.streams import guard_streams
guard_streams(output_is_result=True)
print({text!r})
print({text!r}, file=sys.stderr)
sys.stdout.write({text!r})
sys.stdout.writelines([{text!r}])
{more}
"""
RICH = """
from decmesh.cli.terminal import log
from decmesh.progress import PlainConsole
from rich.table import Table
table = Table("a" + {text!r})
table.add_row({text!r})
log({text!r})
console = PlainConsole(force_terminal=True, color_system="standard")
console.print(table)
console.print("[bold]" + {text!r})
"""
HOSTILE = "a\x1b]0;owned\x07\x9b31m\r\u202eb\x7f"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a\x1b[31m", r"a\x1b[31m"),
        ("\x9b\x00\r", r"\x9b\x00\r"),
        ("\u202e\u2028\ufeff", r"\u202e\u2028\ufeff"),
        ("β, ½ 漢字 🤖\n\t", "β, ½ 漢字 🤖\n\t"),
    ],
)
def test_only_control_characters_are_replaced(text: str, expected: str) -> None:
    assert printable(text) == expected
    assert printable(expected) == expected
    assert one_line(text) == expected.replace("\n", "\\n").replace("\t", "\\t")
    assert json.loads(printable_json(json.dumps([text], ensure_ascii=False))) == [text]


@pytest.mark.slow
@pytest.mark.parametrize("extra_code", ["", RICH.format(text=HOSTILE)])
def test_every_way_of_writing_escapes_control_characters(extra_code: str) -> None:
    script = PRINT_PROGRAM.format(text=HOSTILE, more=extra_code)
    process = subprocess.run([sys.executable, "-c", script], capture_output=True, check=True)
    output = (process.stdout + process.stderr).decode()
    for character in "\x07\x9b\r\u202e\x7f":
        assert character not in output
    assert "\x1b]" not in output
    assert ("\x1b[1m" in output) == bool(extra_code), "a console keeps its own colours"
    assert output.count("owned") == 4 + 4 * bool(extra_code)
