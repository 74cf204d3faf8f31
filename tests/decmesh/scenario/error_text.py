"""The part of a scenario's error that follows its source."""

import re

SOURCE = re.compile(r"--set |\S+\.toml: |\S+ with .+? changed: ")


def without_source(line):
    """Remove the file, the changed scenario or `--set` with which every error must start."""
    source = SOURCE.match(line)
    assert source, line
    return line[source.end() :]
