"""`decmesh new --tests` loses no file of the user, and its folder works wherever it is."""

import shutil
from xml.etree import ElementTree as ET

import pytest

from decmesh.failure import FailedError
from decmesh.generated_tests.folder import TestFolder, is_outdated
from decmesh.generated_tests.plan import Events, GeneratedFile, Limit, Settings
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.generated_tests.projects import generate, run_tests, with_code

BASE = GeneratedFile("base/some.toml", "A base.", [Settings("No faults.", {"event": []})])
FIRST = GeneratedFile(
    "first.toml",
    'It "cuts".',
    [Settings("Short.", {"run.duration_s": 1.0, "board.*.initial_deg": 0})],
    [Limit("fell == 0", "It stands.")],
    [Events("A cut.", [{"at_s": 0.5, "do": "cut", "link": "hip"}])],
    BASE,
)
SECOND = FIRST._replace(name="optional/second.toml")
FILES = [BASE, FIRST, SECOND]


@pytest.fixture
def write(tmp_path):
    for name in ("robot.toml", "other.toml"):
        (tmp_path / name).write_text('extends = "paper"\n')

    def write_for(files, robot="robot.toml"):
        changes = TestFolder(tmp_path / "tests", tmp_path / robot, load("paper")).write(files)
        return [[file.name for file in group] for group in changes[:3]], changes

    return write_for


def test_a_written_file_is_the_scenario_that_was_validated(tmp_path, write):
    write(FILES)
    for file in (FIRST, SECOND):
        loaded = load(str(tmp_path / "tests" / file.name))
        planned = file.resolve(read_scenario(str(tmp_path / "robot.toml")))
        assert (loaded.boards, loaded.events) == (planned.boards, planned.events)
        assert (loaded.description, loaded.requirements) == ('It "cuts".', ("fell == 0",))


@pytest.mark.parametrize(
    ("change", "is_kept"),
    [
        (lambda text: text.replace(b"\n", b"\r\n"), False),
        (lambda text: b"\xef\xbb\xbf" + text, False),
        (lambda text: text + b"# Mine.\n", True),
        (lambda text: text.replace(b"0.5", b"0.6"), True),
        (lambda text: text.partition(b"\n")[2], True),
        (lambda _text: b"\xff\xfe\x00", True),
        (lambda _text: b"", True),
    ],
)
@pytest.mark.parametrize("is_planned", [True, False])
def test_only_an_unedited_file_is_replaced_or_deleted(tmp_path, write, change, is_kept, is_planned):
    write(FILES)
    file = tmp_path / "tests" / FIRST.name
    file.write_bytes(changed := change(file.read_bytes()))
    (written, kept, deleted), _ = write(FILES if is_planned else [BASE, SECOND])
    assert (file.exists() and file.read_bytes() == changed) == is_kept
    assert (FIRST.name in written + deleted) != is_kept
    assert kept == [FIRST.name] * is_kept or not is_planned


def test_other_files_stay_and_keep_the_base_that_they_extend(tmp_path, write):
    write(FILES)
    folder = tmp_path / "tests"
    (folder / "test_unit.py").write_text("def test_it(): pass\n")
    (folder / "mine.toml").write_text('extends = "base/some.toml"\n')
    shutil.copy(folder / FIRST.name, folder / "copy.toml")
    (_, _, deleted), _ = write([])
    assert deleted == ["first.toml", "second.toml"]
    left = {file.name for file in folder.rglob("*.*")}
    assert left == {"test_unit.py", "mine.toml", "copy.toml", "some.toml"}


@pytest.mark.parametrize(
    ("line", "is_relevant"),
    [
        ('require = ["overlap_ms == 0"]', True),
        ('election = "hysteresis:Hysteresis"', True),
        ('controller.hip = "computed_torque:ComputedTorque"', True),
        ("board.hip.link.mass_kg = 31", True),
        ("election.period_s = 0.2", True),
        ('require = ["energy_j <= 40"]', False),
        ("run.seed = 2", False),
    ],
)
def test_a_change_of_the_values_behind_a_test_outdates_it(tmp_path, write, line, is_relevant):
    write(FILES)
    (tmp_path / "robot.toml").write_text(f'extends = "paper"\n{line}\n')
    for file in (FIRST, SECOND):
        assert is_outdated(tmp_path / "tests" / file.name) == is_relevant
    assert not is_outdated(tmp_path / "robot.toml")


def test_a_link_is_not_followed(tmp_path, write):
    write(FILES)
    file, target = tmp_path / "tests" / FIRST.name, tmp_path / "elsewhere.toml"
    file.rename(target)
    file.symlink_to(target)
    assert write(FILES)[0][1] == [FIRST.name]
    assert file.is_symlink()


def test_the_unedited_tests_of_another_scenario_are_replaced_with_a_word(write):
    write(FILES)
    assert write(FILES, "other.toml")[1].replaced_scenarios == ['"../robot.toml"']


@pytest.mark.parametrize("name", [BASE.name, FIRST.name])
def test_an_edited_test_of_another_scenario_stops_all_writing(tmp_path, write, name):
    write(FILES)
    with (tmp_path / "tests" / name).open("a") as file:
        file.write("# Mine.\n")
    before = {file: file.read_bytes() for file in tmp_path.rglob("*.toml")}
    with pytest.raises(FailedError, match="--out"):
        write(FILES, "other.toml")
    assert before == {file: file.read_bytes() for file in tmp_path.rglob("*.toml")}


def test_a_base_of_the_user_must_extend_the_scenario(tmp_path, write):
    base = tmp_path / "tests" / BASE.name
    base.parent.mkdir(parents=True)
    base.write_text('extends = "paper"\n')
    with pytest.raises(FailedError, match="does not extend"):
        write(FILES)
    base.write_text('extends = "../../robot.toml"\n')
    assert write(FILES)[0][1] == ["some.toml"]


@pytest.mark.parametrize(
    ("arguments", "word"),
    [
        ("paper", "nothing to test"),
        ("missing.toml", "no such file"),
        ("raft.toml --mass 80", "--mass"),
        ("raft.toml --joints 4", "--joints"),
        ("raft.toml --tune", "--tune"),
        ("raft.toml --parts ideal", "--parts"),
        ("raft.toml --out raft.py", "not a folder"),
        ("alone.toml", "the election tests"),
    ],
)
@pytest.mark.slow
def test_a_rejection_is_one_line_and_writes_nothing(tmp_path, arguments, word):
    with_code(tmp_path)
    (tmp_path / "alone.toml").write_text(
        'extends = "chain"\nbody.modules = 1\nelection = "raft:Raft"'
    )
    result = decmesh("new", "--tests", *arguments.split(), cwd=tmp_path)
    assert (result.returncode, result.stdout) == (ExitCode.BAD_INPUT, "")
    (line,) = result.stderr.splitlines()
    assert word in line
    assert not (tmp_path / "tests").exists()


@pytest.mark.slow
def test_the_folder_works_from_elsewhere_after_a_move(tmp_path):
    (project := tmp_path / "my project").mkdir()
    first = generate(with_code(project), "raft.toml", "--out", "checks/raft")
    assert first["commands"][-1] == "decmesh test checks/raft"
    moved = project.rename(tmp_path / "moved")
    again = generate(tmp_path, "moved/raft.toml", "--out", "moved/checks/raft")
    assert (len(again["written"]), again["kept"]) == (len(first["written"]), [])
    assert again["notes"][0].startswith("The tests extend")
    file = moved / "checks/raft/election-at-rest.toml"
    result = run_tests(tmp_path, file, "--junit", "junit.xml")
    assert result.returncode == ExitCode.OK, result.stdout
    assert len(ET.parse(tmp_path / "junit.xml").findall(".//testcase")) == 3  # noqa: S314
    assert not result.stderr
    (moved / "raft.toml").write_text('extends = "paper"')
    assert "repeat decmesh new --tests" in run_tests(tmp_path, file).stderr
