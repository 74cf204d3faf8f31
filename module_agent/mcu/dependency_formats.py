"""Parse the lists of input files that compilers, assemblers and linkers write."""

import os
import re

_RULE = re.compile(r"^.*?\.o:(?: (.*))?$", re.MULTILINE)
_WORD = re.compile(r"(?:\\[ \t]|[^ \t])+")
_ESCAPE = re.compile(r"\\([ \t#])|\$(\$)")
_OPENED = re.compile(r"^(?:attempt to open (.*) succeeded|opened script file (.*))$", re.MULTILINE)
_DARWIN_INPUT = 0x10


def make_prerequisites(output: bytes) -> list[str]:
    """Return the files in the Make rules of a compiler's `-M` or an assembler's `--MD`."""
    rules = _RULE.findall(os.fsdecode(output).replace("\\\n", " "))
    return [_unescaped(word) for rule in rules for word in _WORD.findall(rule)]


def linker_rule_inputs(output: bytes) -> list[tuple[str, str]]:
    """Return the files of a `--dependency-file`, each as written and unescaped.

    GNU linkers do not escape names, but LLD does. All give each file a rule on a line of its own.
    """
    lines = os.fsdecode(output).split("\n")[1:]
    names = (line[:-1] for line in lines if line.endswith(":") and not line.startswith(" "))
    return [(name, _unescaped(name)) for name in names]


def darwin_inputs(output: bytes) -> list[str]:
    """Return the files of the macOS linker's `-dependency_info`: a type byte, a path and a zero."""
    entries = re.findall(rb"(.)([^\0]*)\0", output, re.DOTALL)
    return [os.fsdecode(path) for kind, path in entries if kind[0] == _DARWIN_INPUT]


def verbose_inputs(output: bytes) -> list[str]:
    """Return the files that GNU ld reports with `--verbose`."""
    return [file or script for file, script in _OPENED.findall(os.fsdecode(output))]


def _unescaped(name: str) -> str:
    return _ESCAPE.sub(lambda match: match[1] or match[2], name)
