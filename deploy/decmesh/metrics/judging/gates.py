"""The named gates. All differences between the rules of the commands stand here."""

from collections.abc import Iterable

from decmesh.metrics.judging.judgement import Gate
from decmesh.metrics.judging.kinds import Category

STRICT = Gate(frozenset(Category))
"""The verdict with `--strict`: every warning counts."""
DEFAULT = Gate(STRICT.categories - {Category.CONSEQUENCE})
"""The verdict without options. The direct effects of an injected fault are a measurement."""
EXIT_CODE = Gate(frozenset({Category.FATAL, Category.VIOLATION, Category.UNCONFIRMED}))
"""The reasons for which `run` exits with an error code."""
STRICT_EXIT_CODE = Gate(STRICT.categories - {Category.UNDECIDED})
"""The same with `--strict`."""


def verdict_gate(*, strict: bool = False, allow: Iterable[str] = ()) -> Gate:
    """Return the gate of the verdict that a command with these options shows."""
    return (STRICT if strict else DEFAULT).allowing(allow)
