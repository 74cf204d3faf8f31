"""The notes on a scenario in Python: as warnings where they have always been, else in the log.

A new warning would stop a program that runs with `-W error`, so no caller may add a topic.
"""

import logging
import warnings
from collections.abc import Container, Iterable
from inspect import currentframe
from itertools import takewhile
from pathlib import Path
from traceback import walk_stack

from decmesh.api.argument_errors import with_arguments
from decmesh.scenario.notes import Note
from decmesh.scenario.uses import Topic
from protocol.process.streams import one_line

WARNED = frozenset({Topic.INPUTS, Topic.KEYS})
"""The topics that are Python warnings in every function that runs or checks a scenario."""
_LOGGER = logging.getLogger("decmesh")


def show_notes(notes: Iterable[Note], warned: Container[Topic] = WARNED) -> None:
    """Issue the notes on the `warned` topics as warnings, and log the others."""
    for note in notes:
        (warn_at_call if note.topic in warned else log_note)(str(note))


def log_note(note: str) -> None:
    """Log a note. Python prints it to standard error unless the program configures logging."""
    _LOGGER.warning("%s", one_line(with_arguments(note)))


def warn_at_call(note: str) -> None:
    """Issue a warning at the user's call."""
    files = (Path(frame.f_code.co_filename) for frame, _ in walk_stack(currentframe()))
    package_files = takewhile(lambda file: file.parent == Path(__file__).parent, files)
    warnings.warn(note, stacklevel=len(list(package_files)) + 1)
