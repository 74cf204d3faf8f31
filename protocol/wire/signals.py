"""The report in which a board sends the named signals of its custom code.

It is only recorded: neither the run nor a replay depends on it. Each report has all signals of its
board, so a reader needs no earlier one. The limits keep it within a long frame.

Signals need this report, because torque frames are hashed and log lines have a rate limit. Reports
are numbered, so a reader can count the missing ones.
"""

import re
from functools import lru_cache
from typing import Annotated, NamedTuple

from protocol.wire.fields import field

SIGNALS_MAX = 32
NAME_LENGTH_MAX = 32
NAME_RULE = (
    f"up to {NAME_LENGTH_MAX} ASCII letters, digits and underscores, without a leading digit"
)
REPEAT_TICKS = 256
"""A board repeats its held values at each multiple of this, for readers that begin mid-run."""
_NAME = re.compile(rf"[A-Za-z_]\w{{0,{NAME_LENGTH_MAX - 1}}}", re.ASCII)


class Signals(NamedTuple):
    """The values that a board's named signals have from one tick on."""

    run_id: Annotated[int, field("run identifier from enrolment")]
    incarnation: Annotated[int, field("sender's incarnation")]
    tick: Annotated[int, field("tick in which the values were recorded or repeated")]
    sequence: Annotated[int, field("number of earlier reports of this incarnation", ge=0)]
    names: Annotated[tuple[str, ...], field("distinct signal names", max_length=SIGNALS_MAX)]
    values: Annotated[tuple[float, ...], field("the value of each", max_length=SIGNALS_MAX)]

    @property
    def is_valid(self) -> bool:
        """Whether it has one value for each of one or more distinct, valid names."""
        return len(self.names) == len(self.values) and _are_valid(self.names)


def is_signal_name(name: object) -> bool:
    """Return whether a name is valid. Such a name needs no quotes in a requirement or a table."""
    return isinstance(name, str) and _NAME.fullmatch(name) is not None


@lru_cache(maxsize=256)
def _are_valid(names: tuple[str, ...]) -> bool:
    return 0 < len(names) == len({*names}) <= SIGNALS_MAX and all(map(is_signal_name, names))
