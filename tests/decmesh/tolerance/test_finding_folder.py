"""Which files of an earlier test are replaced, and which are kept."""

import pytest

from decmesh.tolerance.finding_folder import FindingFolder

TEXT = 'extends = "paper"\n'


def names(folder):
    return sorted(file.stem for file in folder.path.iterdir())


def test_unchanged_findings_are_replaced(tmp_path):
    FindingFolder(tmp_path, None).write("cut", TEXT)
    folder = FindingFolder(tmp_path, None)
    assert (names(folder), list(folder.notes())) == ([], [])


@pytest.mark.parametrize(
    "edited",
    [
        lambda text: f"{text}# Repaired.\n",
        lambda text: text.replace("paper", "lossy"),
        lambda text: text.replace("\n", " Mine.\n", 1),
        lambda text: f"{text}invalid",
        lambda _text: f"# Written by decmesh stress.\n{TEXT}",
    ],
)
def test_a_file_that_may_have_been_edited_is_kept(tmp_path, edited):
    file = FindingFolder(tmp_path, None).write("cut", TEXT)
    file.write_text(text := edited(file.read_text("utf-8")), "utf-8")
    for _ in range(2):
        folder = FindingFolder(tmp_path, None)
        assert folder.write("cut", TEXT).name == "cut.2.toml"
    assert file.read_text("utf-8") == text
    assert "cut.toml" in next(folder.notes())


def test_a_renamed_finding_is_kept(tmp_path):
    file = FindingFolder(tmp_path, None).write("cut", TEXT)
    file.rename(file.with_stem("mine"))
    assert names(FindingFolder(tmp_path, None)) == ["mine"]


def test_the_input_and_its_bases_are_kept(tmp_path):
    earlier = FindingFolder(tmp_path, None)
    for name, text in {"base": TEXT, "child": 'extends = "base.toml"\n', "other": TEXT}.items():
        earlier.write(name, text)
    (file := tmp_path / "robot.toml").write_text('extends = "findings/child.toml"\n', "utf-8")
    (link := tmp_path / "link.toml").symlink_to(earlier.path / "base.toml")
    assert names(FindingFolder(tmp_path, file)) == ["base", "child"]
    file.unlink()
    assert names(FindingFolder(tmp_path, link)) == ["base"]


def test_the_base_of_an_edited_finding_is_kept(tmp_path):
    base = FindingFolder(tmp_path, None).write("base", TEXT)
    base.with_stem("mine").write_text('extends = "base.toml"\n', "utf-8")
    assert names(FindingFolder(tmp_path, None)) == ["base", "mine"]


@pytest.mark.parametrize("project", ["working folder", "scenario", "repository"])
def test_a_finding_that_another_folder_extends_is_kept(tmp_path, monkeypatch, project):
    root = tmp_path / "project"
    for folder in (root / "gate", root / "tests" / "old", tmp_path / "elsewhere"):
        folder.mkdir(parents=True)
    monkeypatch.chdir(root if project == "working folder" else tmp_path / "elsewhere")
    (robot := root / "robot.toml").write_text(TEXT, "utf-8")
    if project == "repository":
        (root / ".git").mkdir()
    earlier = FindingFolder(root / "gate")
    for name in ("extended", "linked", "unused"):
        earlier.write(name, TEXT)
    (root / "tests/old/a.toml").write_text('extends = "../../gate/findings/extended.toml"', "utf-8")
    (root / "tests/b.toml").symlink_to(earlier.path / "linked.toml")
    folder = FindingFolder(root / "gate", robot if project == "scenario" else None)
    assert names(folder) == ["extended", "linked"]
