"""Write the requirements of a host, valid for every supported Python version.

A library is pinned to the version installed here. The pin is unconditional if that wheel installs
on every supported Python. Otherwise it applies only where it is known to install, and pip chooses a
compatible release elsewhere: numpy, for example, has no release that spans all versions for long.
"""

import re
import sys
from collections.abc import Iterable, Sequence
from importlib import metadata

from decmesh.extras import REQUIREMENTS

OLDEST_MINOR = 11
"""The oldest supported Python is 3.11."""
_REQUIREMENT = re.compile(r"(?P<library>[A-Za-z0-9._-]+)\s*(?:\[[^]]*\])?\s*(?P<range>[^;]*)")
_UNIVERSAL_TAG = re.compile(r"Tag: (?:py3-none|cp3(?P<minor>\d+)-abi3)-")
_PATCH_BOUND = re.compile(r"(>=|!=)\s*3\.(\d+)\.(\d+)")
_OPPOSITE = {"==": "!=", "!=": "==", ">=": "<"}


def pinned(*names: str, extras: Sequence[str] = ()) -> tuple[str, ...]:
    """Return requirement lines for libraries and their dependencies, without decmesh itself.

    The library of an extra that is not installed here gets its version range instead of a pin.
    """
    projects = metadata.distributions(name="decmesh")
    ranges = {
        _normalised_name(name): versions
        for project in projects
        for name, versions in _dependencies(project)
    }
    optional = dict(_parse_requirements(REQUIREMENTS[extra] for extra in extras))
    direct = {*map(_normalised_name, (*names, *optional)), *(ranges if "decmesh" in names else ())}
    ranges |= {_normalised_name(name): versions for name, versions in optional.items()}
    installed = _closure((*names, *optional))
    lines = [
        name + versions
        for name, versions in optional.items()
        if _normalised_name(name) not in installed
    ]
    for key, library in installed.items():
        pin = f"{library.name}=={library.version}"
        if key == "decmesh":
            continue
        conditions = _conditions(library)
        here = " and ".join(f'{name} {sign} "{value}"' for name, sign, value in conditions)
        lines.append(f"{pin}; {here}" if conditions else pin)
        if conditions and key in direct:
            elsewhere = (f'{name} {_OPPOSITE[sign]} "{value}"' for name, sign, value in conditions)
            lines.append(f"{library.name}{ranges.get(key, '')}; {' or '.join(elsewhere)}")
    return tuple(sorted(lines))


def is_from_index(name: str) -> bool:
    """Return whether a library was installed from a package index, not a folder or URL."""
    return metadata.distribution(name).read_text("direct_url.json") is None


def _closure(names: tuple[str, ...]) -> dict[str, metadata.Distribution]:
    libraries: dict[str, metadata.Distribution] = {}
    pending = list(names)
    while pending:
        name = pending.pop()
        if _normalised_name(name) in libraries:
            continue
        try:
            library = libraries[_normalised_name(name)] = metadata.distribution(name)
        except metadata.PackageNotFoundError:
            continue  # Needed only on another system or Python, where pip adds it.
        pending += [dependency for dependency, _ in _dependencies(library)]
    return libraries


def _dependencies(library: metadata.Distribution) -> list[tuple[str, str]]:
    """Return the name and version range of each dependency, except optional ones."""
    return _parse_requirements(need for need in library.requires or () if "extra ==" not in need)


def _parse_requirements(requirements: Iterable[str]) -> list[tuple[str, str]]:
    needs = map(_REQUIREMENT.match, requirements)
    return [(need["library"], need["range"].strip(" ()")) for need in needs if need]


def _conditions(library: metadata.Distribution) -> list[tuple[str, str, str]]:
    """Return the environment markers that a pin needs, as variable, operator and value."""
    pythons = "".join(library.metadata.get_all("Requires-Python") or ())
    # A host with this minor version can still be too old: Debian 12 stays at 3.11.2.
    conditions = [
        ("python_full_version", sign, f"3.{minor}.{patch}")
        for sign, minor, patch in _PATCH_BOUND.findall(pythons)
        if int(minor) >= OLDEST_MINOR
    ]
    if not _spans_minor_versions(library, pythons):
        conditions.append(("python_version", "==", "{}.{}".format(*sys.version_info)))
    return conditions


def _spans_minor_versions(library: metadata.Distribution, pythons: str) -> bool:
    """Return whether the wheel is pure Python or abi3, and accepts each supported minor version."""
    tag = _UNIVERSAL_TAG.search(library.read_text("WHEEL") or "")
    if tag is None:
        return False
    oldest = [tag["minor"] or "0", *re.findall(r"(?:>|~)=?\s*3\.(\d+)", pythons)]
    return max(map(int, oldest)) <= OLDEST_MINOR and not re.search(r"(<=?|==)\s*3\.", pythons)


def _normalised_name(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()
