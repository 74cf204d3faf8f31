"""What comes from elsewhere is shown with its control characters as numbers, on every stream."""

import json
import subprocess
import sys

import pytest

from protocol.process.streams import one_line, printable, printable_json

SAYS = """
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
from decmesh.cli.terminal import say
from decmesh.progress import PlainConsole
from rich.table import Table
table = Table("a" + {text!r})
table.add_row({text!r})
say({text!r})
console = PlainConsole(force_terminal=True, color_system="standard")
console.print(table)
console.print("[bold]" + {text!r})
"""
HOSTILE = "a\x1b]0;owned\x07\x9b31m\r\u202eb\x7f"


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("a\x1b[31m", r"a\x1b[31m"),
        ("\x9b\x00\r", r"\x9b\x00\r"),
        ("\u202e\u2028\ufeff", r"\u202e\u2028\ufeff"),
        ("β, ½ 漢字 🤖\n\t", "β, ½ 漢字 🤖\n\t"),
    ],
)
def test_only_control_characters_are_replaced(text: str, shown: str) -> None:
    assert printable(text) == shown
    assert printable(shown) == shown
    assert one_line(text) == shown.replace("\n", "\\n").replace("\t", "\\t")
    assert json.loads(printable_json(json.dumps([text], ensure_ascii=False))) == [text]


@pytest.mark.parametrize("more", ["", RICH.format(text=HOSTILE)])
def test_whatever_writes_to_a_stream(more: str) -> None:
    script = SAYS.format(text=HOSTILE, more=more)
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, check=True)
    told = (done.stdout + done.stderr).decode()
    for character in "\x07\x9b\r\u202e\x7f":
        assert character not in told
    assert "\x1b]" not in told
    assert ("\x1b[1m" in told) == bool(more), "a console keeps its own colours"
    assert told.count("owned") == 4 + 4 * bool(more)
