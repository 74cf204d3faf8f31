"""The notes on a scenario in Python: as warnings or in the log, depending on their topic."""

import logging
import warnings
from collections.abc import Iterable
from inspect import currentframe
from pathlib import Path
from traceback import walk_stack

from decmesh.scenario.notes import Note
from decmesh.scenario.uses import Topic
from protocol.process.streams import one_line

WARNED = frozenset({Topic.INPUTS, Topic.KEYS})
"""The topics that are Python warnings in every function that runs or checks a scenario."""
_LOGGER = logging.getLogger("decmesh")


def is_warning(note: str) -> bool:
    """Return whether a note is a Python warning instead of a line in the log."""
    return isinstance(note, Note) and note.topic in WARNED


def show_notes(notes: Iterable[Note]) -> None:
    """Issue or log each note."""
    for note in notes:
        (warn_at_call if is_warning(note) else log_note)(str(note))


def log_note(note: str) -> None:
    """Log a note. Python prints it to standard error unless the program configures logging."""
    _LOGGER.warning("%s", one_line(note))


def warn_at_call(note: str) -> None:
    """Issue a warning at the outermost call into this package."""
    files = (Path(frame.f_code.co_filename) for frame, _ in walk_stack(currentframe()))
    package = Path(__file__).parents[1]
    level = max(i for i, file in enumerate(files) if file.is_relative_to(package)) + 2
    warnings.warn(note, stacklevel=level)
