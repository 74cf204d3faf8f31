"""A host gets the libraries that it needs, and no pin that it cannot install."""

import itertools
import re
from importlib import metadata

import pytest
from packaging.markers import Marker
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet

from decmesh.hosts.libraries import pinned

PYTHONS = ["3.11.0", "3.11.2", "3.11.3", "3.11.5", "3.12.0", "3.12.3", "3.14.1", "3.14.2", "3.15.0"]


def host(python, platform="linux", machine="x86_64"):
    return {
        "python_full_version": python,
        "python_version": python.rpartition(".")[0],
        "sys_platform": platform,
        "platform_machine": machine,
    }


def applying(lines, environment):
    """Return the combined version range of each library that a host installs."""
    ranges = {}
    for need in map(Requirement, lines):
        if not need.marker or need.marker.evaluate(environment):
            ranges[need.name] = ranges.get(need.name, SpecifierSet()) & need.specifier
    return {name: str(versions) for name, versions in ranges.items()}


@pytest.fixture
def install(tmp_path, monkeypatch):
    def write(name, *fields):
        record = tmp_path / f"{name}-1.dist-info"
        record.mkdir()
        (record / "WHEEL").write_text("Tag: py3-none-any\n")
        (record / "METADATA").write_text("\n".join([f"Name: {name}", "Version: 1", *fields]))

    monkeypatch.syspath_prepend(tmp_path)
    return write


def test_a_wheel_for_one_python_version_is_pinned_only_for_that_version():
    pin, elsewhere = pinned("numpy")
    assert re.fullmatch(r'numpy==[\d.]+; .*python_version == "3\.\d+"', pin)
    assert re.fullmatch(r"numpy>=[\d.]+", elsewhere)


def test_libraries_are_pinned_with_their_dependencies():
    requirements = pinned("rich")
    assert {"rich", "Pygments"} <= {line.partition("==")[0] for line in requirements}
    assert all("==" in line for line in requirements)


@pytest.mark.slow
def test_a_plant_gets_no_pin_that_its_host_cannot_install():
    lines = pinned("decmesh")
    for python in PYTHONS:
        needs = applying(lines, host(python))
        assert {"beautifulsoup4", "networkx", "numpy"} <= set(needs)
        assert ("mcap" in needs) == (python != "3.15.0")
        assert "lz4" not in needs or "mcap" in needs
        for name in (name for name, versions in needs.items() if "==" in versions):
            assert python in SpecifierSet(metadata.metadata(name).get("Requires-Python", "")), name
    for name, versions in applying(lines, host("3.12.3", "darwin")).items():
        assert "==" not in versions or metadata.version(name) in SpecifierSet(versions), name


@pytest.mark.parametrize(
    "accepted",
    [
        *(">=3.11.5, !=3.14.1, !=3.9.1", ">3.11.3", ">3.11", "<=3.12.0", "<3.14.2", ">= 3.12"),
        *("~=3.11.3", "~=3.12", "==3.12.*", "!=3.12.*", "==3.11.2", "===3.11.2"),
    ],
)
def test_a_pin_applies_exactly_to_the_pythons_that_it_accepts(accepted, install):
    install("filter", f"Requires-Python: {accepted}")
    lines = pinned("filter")
    for python in PYTHONS:
        pin = "==1" if python in SpecifierSet(accepted) else ""
        assert applying(lines, host(python)) == {"filter": pin}, python


def test_bounds_that_all_supported_pythons_meet_are_omitted(install):
    install("filter", "Requires-Python: >=2.7, !=3.0.*, ~=3.8, <4")
    assert pinned("filter") == ("filter==1",)


def test_invalid_metadata_limits_the_pin_to_this_python(install):
    install("filter", "Requires-Python: >=3.6.*", "Requires-Dist: other (>=1.x y)")
    assert applying(pinned("filter"), {}) == {"filter": "==1"}
    assert applying(pinned("filter"), host("3.99.0")) == {"filter": ""}


def test_markers_apply_along_every_chain_of_dependencies(install):
    install(
        "filter",
        'Requires-Dist: old; python_version < "3.12"',
        'Requires-Dist: mac; sys_platform == "darwin"',
        "Requires-Dist: rich; extra=='colour'",
    )
    install("old", "Requires-Dist: shared")
    install("mac", 'Requires-Dist: shared; platform_machine == "arm64"')
    install("shared", "Requires-Dist: filter")
    lines = pinned("filter")
    assert set(applying(lines, host("3.11.2"))) == {"filter", "old", "shared"}
    assert set(applying(lines, host("3.12.3"))) == {"filter"}
    assert set(applying(lines, host("3.12.3", "darwin"))) == {"filter", "mac"}
    assert set(applying(lines, host("3.12.3", "darwin", "arm64"))) == {"filter", "mac", "shared"}
    assert "old" in applying(pinned("filter", "old"), host("3.12.3"))


@pytest.mark.parametrize(
    "marker",
    [
        'sys_platform == "darwin" and platform_machine == "x86_64"',
        'python_version >= "3.15" or sys_platform != "linux" and "arm" in platform_machine',
        '(python_version < "3.12" or "arm" not in platform_machine) and sys_platform == "linux"',
    ],
)
def test_a_host_that_needs_another_release_gets_no_pin(marker, install):
    install("filter", "Requires-Dist: shared", f"Requires-Dist: shared>=2; {marker}")
    install("shared")
    lines = pinned("filter")
    for facts in itertools.product(["3.11.2", "3.15.0"], ["linux", "darwin"], ["x86_64", "arm64"]):
        assert ("shared" in applying(lines, host(*facts))) != Marker(marker).evaluate(host(*facts))
