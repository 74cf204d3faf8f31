"""Warnings about a step board's source, which every run repeats, whether or not it builds."""

import difflib
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from module_agent.mcu.cores import CoreName, McuError
from module_agent.step.build import additional_headers, step_compilation
from module_agent.step.skipped import skipped_files, skipped_note
from module_agent.step.sources import Sources, read_sources
from protocol.process.streams import one_line
from protocol.robot.step import StepBuild, StepSpec

_STRING_OR_COMMENT = re.compile(
    r"""("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])')|//[^\n]*|/\*.*?\*/""", re.DOTALL
)
_STRINGIFICATION = re.compile(r"[^\s#][ \t]*(?:\\\s+)?#[ \t]*\w")
SIMILARITY_MIN = 0.85
"""One wrong letter in seven, or two swapped letters in seven, is a near match."""


def source_folders(source: Path, sources: Sources) -> list[Path]:
    """Return the entries of `source` that are folders, whose other code the user may expect."""
    others = (sources.folder / name for name in (sources.build.sources if sources.build else ()))
    return [path for path in (source, *others) if path.is_dir()]


def unread_params(
    source: Path, build: StepBuild | None, names: Iterable[str]
) -> dict[str, str | None]:
    """Return the parameters that a source does not name, each with its near match there, if any.

    Code names a parameter in a string, or in a word that a macro may turn into a string.
    """
    with suppress(McuError, OSError):  # The build reports it.
        sources = read_sources(source, build)
        text = b"\n".join((sources.folder / name).read_bytes() for name in sources.hashed)
        code = _STRING_OR_COMMENT.sub(lambda match: match[1] or " ", text.decode(errors="replace"))
        strings = {text[1:-1] for text in _STRING_OR_COMMENT.findall(code)}
        words = set(re.findall(r"\w+", ascii(build.defines if build else "")))
        if _STRINGIFICATION.search(_STRING_OR_COMMENT.sub("_", code)):
            words.update(re.findall(r"\w+", code))
            strings.update(re.findall(r"\b[A-Z][A-Z_\d]*\((?:[^(),]*,)?\s*(\w+)\s*[,)]", code))
        return {name: _near_match(name, strings) for name in set(names) - strings - words}
    return {}


def _near_match(name: str, strings: Iterable[str]) -> str | None:
    """Find a misspelling. Code may build `gain_2` from `gain`, also beside a `gain_1`."""
    known = {
        _letters(text): text
        for text in sorted(strings)
        if re.findall(r"\d+", text) == re.findall(r"\d+", name)
        and "%" not in text
        and f"_{text.strip('_')}_" not in f"_{name}_"
    }
    close = difflib.get_close_matches(_letters(name), known, n=1, cutoff=SIMILARITY_MIN)
    return known[close[0]] if close else None


def _letters(name: str) -> str:
    return re.sub(r"[\W_]", "", name.casefold())


def source_notes(source: Path, spec: StepSpec, core: CoreName | None) -> Iterator[str]:
    """Yield a line for skipped files, and one for headers that the hash in `spec` omits."""
    with suppress(McuError):  # The build reports it.
        sources = read_sources(source, spec.build)
        for folder in source_folders(source, sources):
            if names := skipped_files(folder, step_compilation(sources, core)):
                yield skipped_note(folder, names)
        if spec.sha256 == sources.sha256 and (headers := additional_headers(sources, core)):
            yield one_line(
                f"{source}: the scenario's digest does not cover {', '.join(headers)}; load the"
                " scenario from its TOML file again"
            )
