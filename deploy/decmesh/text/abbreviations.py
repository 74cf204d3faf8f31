"""The paper's abbreviations for angles, explained in the captions and tables that use them."""

from collections.abc import Iterable

MEANINGS = {
    "TS": "trunk in space",
    "THS": "thigh in space",
    "SS": "shank in space",
    "BS": "body sway",
    "CoM": "centre of mass",
}
NAMES_MAX = 8
DETAILS = {"BS": ", the angle of the body's centre of mass from the vertical at the ankle"}


def spelled_out(name: str) -> str:
    """Describe a segment's angle or a controlled variable, given its name in the results."""
    if name.startswith(("left_", "right_")) and "/" not in name:
        side, _, planar = name.partition("_")
        return f"{spelled_out(planar)}, {side} leg"
    if name in MEANINGS:
        return MEANINGS[name]
    if name.startswith("BS_"):
        return f"sway above the {name.removeprefix('BS_').lower()}"
    if name.endswith("_LINK"):
        return f"segment above the {name.removesuffix('_LINK').lower()}, in space"
    return name.replace("/", ", ") if "/" in name else f"{name.lower()} angle"


def meanings(names: Iterable[str]) -> dict[str, str]:
    """Return the full explanation of each name."""
    return {name: f"{spelled_out(name)}{DETAILS.get(name, '')}" for name in names}


def explained(names: Iterable[str]) -> str:
    """Return one sentence that explains the first few names, after a space; empty for none."""
    parts = [f"{name}: {meaning}" for name, meaning in meanings(names).items()][:NAMES_MAX]
    return f" {'; '.join(parts)}." if parts else ""
