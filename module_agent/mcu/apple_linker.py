"""Rewrite the errors of Apple's linkers, ld64 and the ld of Xcode 15, in the wording of GNU ld.

They spread an error over a heading and indented lines, whereas a failed build reports one line.
"""

import re
from pathlib import PurePath

_UNDEFINED = re.compile(
    r"^(?:ld: )?Undefined symbols(?: for architecture \w+)?:\n((?: .*\n)+)", re.MULTILINE
)
_REFERENCE = re.compile(r'^ +"?(.+?)"?, referenced from:', re.MULTILINE)
_DUPLICATE = re.compile(r"^duplicate symbol '?(.+?)'? in:\n((?: .*\n)+)", re.MULTILINE)


def in_gnu_wording(output: str) -> str:
    """Put each undefined or duplicate symbol on one line. All other output is unchanged."""
    return _DUPLICATE.sub(_duplicate_line, _UNDEFINED.sub(_undefined_lines, output))


def _undefined_lines(error: re.Match[str]) -> str:
    names = map(_source_name, _REFERENCE.findall(error[1]))
    return "".join(f"ld: undefined reference to `{name}'\n" for name in names) or error[0]


def _duplicate_line(error: re.Match[str]) -> str:
    objects = " and ".join(PurePath(line.strip()).name for line in error[2].splitlines())
    return f"ld: multiple definition of `{_source_name(error[1])}' in {objects}\n"


def _source_name(symbol: str) -> str:
    """Remove the underscore that Mach-O puts before a C name. A demangled C++ name has none."""
    return symbol.removeprefix("_") if symbol.isidentifier() else symbol
