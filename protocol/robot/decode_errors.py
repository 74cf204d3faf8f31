"""Formats msgspec's decoding errors like the other scenario errors."""

import re

_ERROR_PATTERN = re.compile(r"^(?P<reason>.*?)(?: - at `\$(?P<path>.*)`)?$", re.DOTALL)


def with_key_path(text: str) -> str:
    """Rewrite a msgspec error as `path: reason`."""
    match = _ERROR_PATTERN.match(text)
    assert match is not None, "everything matches"
    path = re.sub(r"\[(\d+|\.\.\.)\]", r".\1", match["path"] or "").strip(".")
    reason = match["reason"].replace("`", "")
    reason = reason[:1].lower() + reason[1:]
    return f"{path}: {reason}" if path else reason
