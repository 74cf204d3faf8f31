"""Write the requirements of a host, valid for every supported Python version.

A library is pinned to the version installed here, for the hosts that need it and on which that
version is known to install. Elsewhere pip chooses a compatible release: numpy, for example, has no
release that spans all versions for long. Where a pin and a range both apply, pip satisfies both.
"""

import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from importlib import metadata

from packaging.markers import Marker
from packaging.requirements import InvalidRequirement, Requirement
from packaging.specifiers import InvalidSpecifier, Specifier, SpecifierSet
from packaging.utils import canonicalize_name
from packaging.version import InvalidVersion, Version

from decmesh.extras import REQUIREMENTS

OLDEST_PYTHON = Version("3.11.0")
_FUTURE_PYTHON = Version("3.99.99")
_UNIVERSAL_TAG = re.compile(r"Tag: (?:py3-none|cp3(?P<minor>\d+)-abi3)-")
_MARKER_TOKEN = re.compile(r""""[^"]*"|'[^']*'|not in|[()]|[^\s()]+""")
_OPPOSITES = {"==": "!=", "<": ">=", ">": "<=", "in": "not in"}
_DE_MORGAN = {"and": "or", "or": ") and (", "(": "((", ")": "))"}  # Keeps the precedence.
_NEGATED = _OPPOSITES | {right: left for left, right in _OPPOSITES.items()} | _DE_MORGAN

_Path = frozenset[str]
"""The markers along a chain of dependencies. A host needs its last library if all of them hold."""


def pinned(*names: str, extras: Sequence[str] = ()) -> tuple[str, ...]:
    """Return requirement lines for libraries and their dependencies, without decmesh itself.

    A library that is not installed here gets its version range instead of a pin.
    """
    projects = metadata.distributions(name="decmesh")
    declared = [need for project in projects for need in _dependencies(project)]
    direct = [Requirement(REQUIREMENTS[extra]) for extra in extras]
    direct += declared if "decmesh" in names else ()
    for name in set(map(canonicalize_name, names)) - {"decmesh"}:
        ranges = [need for need in declared if canonicalize_name(need.name) == name]
        direct += ranges if any(not need.marker for need in ranges) else [Requirement(name)]
    lines, always_pinned = set(), set()
    for key, uses in _closure(direct).items():
        library = metadata.distribution(key)
        other_release = {  # Hosts that need one, as Intel Macs do of cryptography.
            need.marker
            for need, _ in uses
            if need.marker and not need.specifier.contains(library.version, prereleases=True)
        }
        conditions = _python_conditions(library) + sorted(map(_negated, other_release))
        if not conditions:
            always_pinned.add(key)
        paths = {path for _, path in uses if not any(other < path for _, other in uses)}
        if all(paths):
            conditions.append(" or ".join(sorted(_all_of(sorted(path)) for path in paths)))
        pin = f"{library.name}=={library.version}"
        lines.add(f"{pin}; {Marker(_all_of(conditions))}" if conditions else pin)
    # pip itself adds the indirect dependencies that have no pin.
    lines |= {str(need) for need in direct if canonicalize_name(need.name) not in always_pinned}
    return tuple(sorted(lines))


def is_from_index(name: str) -> bool:
    """Return whether a library was installed from a package index, not a folder or URL."""
    return metadata.distribution(name).read_text("direct_url.json") is None


def _closure(direct: Iterable[Requirement]) -> dict[str, set[tuple[Requirement, _Path]]]:
    """Return, for each installed library, the requirements that name it and their paths."""
    uses: dict[str, set[tuple[Requirement, _Path]]] = defaultdict(set)
    pending = [(need, _Path()) for need in direct]
    while pending:
        need, path = pending.pop()
        key = canonicalize_name(need.name)
        path |= {str(need.marker)} if need.marker else set()
        with suppress(metadata.PackageNotFoundError):  # Needed only on another system or Python.
            if not any(known <= path for _, known in uses.get(key, ())):
                pending += [(one, path) for one in _dependencies(metadata.distribution(key))]
            uses[key].add((need, path))
    return {key: found for key, found in uses.items() if key != "decmesh"}


def _dependencies(library: metadata.Distribution) -> list[Requirement]:
    """Return the dependencies, except optional ones and invalid ones, which are left to pip."""
    needs = []
    for line in library.requires or ():
        with suppress(InvalidRequirement):
            needs.append(Requirement(line))
    return [need for need in needs if "extra ==" not in str(need.marker)]


def _python_conditions(library: metadata.Distribution) -> list[str]:
    """Return the markers of the supported Pythons on which the installed wheel installs."""
    this_minor = ['python_version == "{}.{}"'.format(*sys.version_info)]
    try:
        accepted = SpecifierSet(",".join(library.metadata.get_all("Requires-Python") or ()))
        # A host with this minor version can still be too old: Debian 12 stays at 3.11.2.
        conditions = sorted(
            f'python_full_version {bound.operator} "{bound.version}"'
            for bound in accepted
            if _excludes_a_supported_python(bound)
        )
    except (InvalidSpecifier, InvalidVersion):
        return this_minor
    tag = _UNIVERSAL_TAG.search(library.read_text("WHEEL") or "")
    is_universal = tag and int(tag["minor"] or 0) <= OLDEST_PYTHON.minor
    return conditions if is_universal else conditions + this_minor


def _excludes_a_supported_python(bound: Specifier) -> bool:
    """Test both ends of the supported range, and the bound itself, where `!=` cuts a gap."""
    probes = (OLDEST_PYTHON, Version(bound.version.removesuffix(".*")), _FUTURE_PYTHON)
    return any(OLDEST_PYTHON <= one <= _FUTURE_PYTHON and one not in bound for one in probes)


def _all_of(markers: Iterable[str]) -> str:
    return " and ".join(f"({marker})" for marker in markers)


def _negated(marker: Marker) -> str:
    """Return the opposite of a marker. Markers have no operator `not`."""
    tokens = _MARKER_TOKEN.findall(str(marker))
    return f"({' '.join(_NEGATED.get(token, token) for token in tokens)})"
