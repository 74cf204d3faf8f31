"""What is installed is whole: built from a source distribution, far from any checkout.

Libraries are those of the environment that runs the tests, so no index is needed.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import venv
from pathlib import Path

import pytest

from decmesh import packages
from tests.docs.documents import CHAPTERS, ROOT, blocks

pytestmark = pytest.mark.slow

UNTRACKED = shutil.ignore_patterns(
    ".git", ".venv", ".*_cache", ".hypothesis", "__pycache__", "runs", "build", "*.egg-info", "*.so"
)
BUILD = "import sys; from setuptools import build_meta as b; b.build_{what}(sys.argv[1])"
LIMIT_S = 120


def output(*command: str | Path, folder: Path) -> str:
    """What a program prints that is started in a folder, and knows of no other."""
    done = subprocess.run(
        command,
        cwd=folder,
        env={key: value for key, value in os.environ.items() if key != "PYTHONPATH"},
        capture_output=True,
        text=True,
        check=False,
        timeout=LIMIT_S,
    )
    assert done.returncode == 0, done.stderr[-2000:]
    return done.stdout


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Programs of an environment in which decmesh is installed, and nothing else is."""
    folder = tmp_path_factory.mktemp("installed")
    shutil.copytree(ROOT, folder / "checkout", ignore=UNTRACKED)
    output(sys.executable, "-c", BUILD.format(what="sdist"), folder, folder=folder / "checkout")
    (archive,) = folder.glob("decmesh-*.tar.gz")
    with tarfile.open(archive) as source:
        source.extraction_filter = getattr(tarfile, "data_filter", None)  # Since Python 3.11.4.
        source.extractall(folder)  # noqa: S202 - it is ours
    (unpacked,) = folder.glob("decmesh-*/")
    assert (unpacked / "CITATION.cff").is_file()
    assert (unpacked / "deploy" / "docs" / "python.md").is_file()
    assert (unpacked / "tests" / "conftest.py").is_file()
    output(sys.executable, "-c", BUILD.format(what="wheel"), folder, folder=unpacked)
    (wheel,) = folder.glob("decmesh-*.whl")
    programs = _empty_environment(folder / "env")
    pip = (sys.executable, "-m", "pip", "--python", programs / "python", "install", "--quiet")
    output(*pip, "--no-index", "--no-deps", wheel, folder=folder)
    return programs


def _empty_environment(place: Path) -> Path:
    """Make an environment that finds the libraries of this one, but none of its programs."""
    venv.create(place, symlinks=True)
    own = sysconfig.get_path("purelib", vars={"base": str(place), "platbase": str(place)})
    libraries = {sysconfig.get_path("purelib"), sysconfig.get_path("platlib")}
    (Path(own) / "libraries.pth").write_text("\n".join(libraries), encoding="utf-8")
    return place / "bin"


def test_the_program_of_the_chapter_runs_and_prints_what_it_says(
    installed: Path, tmp_path: Path
) -> None:
    found = blocks(CHAPTERS / "python.md")
    ((place, program),) = [(i, one) for i, one in enumerate(found) if one.file == "push.py"]
    (tmp_path / "push.py").write_text(program.text, encoding="utf-8")
    assert output(installed / "python", "push.py", folder=tmp_path) == found[place + 1].text


def test_the_command_has_all_that_it_needs(installed: Path, tmp_path: Path) -> None:
    assert output(installed / "decmesh", "--version", folder=tmp_path).startswith("decmesh ")
    short = ("run", "hysteresis", "--twin", "--set", "run.duration_s=0.1", "--out", "run")
    output(installed / "decmesh", *short, folder=tmp_path)
    output(installed / "decmesh", "report", "run", folder=tmp_path)
    assert (tmp_path / "run" / "report.html").is_file()
    where = "import decmesh; print(decmesh.__file__)"
    home = output(installed / "python", "-c", where, folder=tmp_path)
    assert Path(home).is_relative_to(installed.parent)


def test_types_are_offered_by_all_packages(installed: Path) -> None:
    """By `decmesh`, and by those that its names come from."""
    (home,) = installed.parent.glob("lib/python*/site-packages")
    for package in ("decmesh", *packages.NAMES):
        assert (home / package / "py.typed").is_file(), package
