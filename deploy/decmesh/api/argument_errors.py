"""Errors in terms of Python arguments. The code that raises them is shared with the commands."""

import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager

from decmesh.failure import FailedError
from protocol.robot.scenario import ScenarioError

ARGUMENTS = {
    **{name: name for name in ("runs", "only", "faults", "random", "tolerate", "out", "scheduler")},
    **{name: name for name in ("set", "seed", "require", "allow", "rows")},
    **{
        name: name for name in ("workers", "vary", "seeds", "samples", "measure", "boards", "graph")
    },
    **{name: name for name in ("loss", "epochs", "rounds", "protocol", "bus", "frame", "edges")},
    **{name: name for name in ("channel", "range", "weakest", "noise", "timer")},
    "failover": "failover=True",
    "exact": "exact=True",
    "burst": "burst_ms",
    "third-column": "third_column",
    "delay": "delay_ms",
    "tick": "tick_ms",
    "longest": "longest_s",
    "time": "time_s",
    "push": "push_n",
}
"""The argument for each flag."""
_NUMBER = r"(?P<number>-?(?:\d+(?:\.\d+)?(?:e[-+]?\d+)?|nan|inf))N?\b"
_TEXT = r"(?P<quoted>'[^']*'|\"[^\"]*\")|(?P<part>table|loss|bursts)\b"
_FLAG = re.compile(
    rf"(?<!\S)--(?P<flag>{'|'.join(ARGUMENTS)})(?![\w/-])(?: (?:{_NUMBER}|{_TEXT}))?"
)
_SETTING = r"--set (?:[\w.*]+=[^\s,;'\"\\]+|'[\w.*]+=[^']+')(?![^\s,;.])"
_SETTINGS = re.compile(rf"{_SETTING}(?: {_SETTING})*")


@contextmanager
def naming_arguments() -> Iterator[None]:
    """Replace the flags in the message of an error, e.g. `--runs 30` by `runs=30`."""
    try:
        yield
    except (FailedError, ScenarioError) as error:
        error.args = tuple(
            with_arguments(arg) if isinstance(arg, str) else arg for arg in error.args
        )
        raise


def with_arguments(message: str) -> str:
    """Return a message with arguments in place of its flags."""
    return _FLAG.sub(_argument, _SETTINGS.sub(_settings, message))


def _argument(match: re.Match[str]) -> str:
    value = match["number"] or match["quoted"] or (match["part"] and repr(match["part"]))
    return ARGUMENTS[match["flag"]] + (f"={value}" if value else "")


def _settings(match: re.Match[str]) -> str:
    pairs = (setting.split("=", 1) for setting in shlex.split(match[0])[1::2])
    items = (
        f"{key!r}: {value if re.fullmatch(_NUMBER, value) else repr(value)}" for key, value in pairs
    )
    return f"set={{{', '.join(items)}}}"
