"""Opening a recording executes no code that it names; what it answered is in the recording."""

import json
from pathlib import Path

import pytest
from msgspec.structs import replace

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.files import UnreadableError
from decmesh.recording.replay.custom import (
    ELECTION as THE_ELECTION,
)
from decmesh.recording.replay.custom import (
    RecordedParts,
    named_controllers,
    permitted_files,
    shipped_files,
)
from decmesh.recording.replay.reconstruction import Reconstruction
from decmesh.scenario.load import load
from plant_server.spool.spool import Spool
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import CustomClass
from tests.decmesh.cli.test_recordings import typed
from tests.decmesh.spools import played, spool
from tests.module_agent.custom_parts import ELECTION, SERVO
from tests.realtime.robot import Host, RealtimeRobot
from tests.recorded import first_difference, replay, write_mcap

pytestmark = pytest.mark.slow

WITNESS = """
import pathlib

pathlib.Path(__file__).with_name("executed").touch()
"""
STEERS = "return -300.0 * seen.error_rad - 40.0 * seen.rate_rad_s"
CLAIMS = "return Vote(Candidate(now.urgency * (1 + self.board), self.board), now.last)"
BEST = "return Vote(max([Candidate(now.urgency, self.board), *now.heard]), now.heard == [])"
LATE = "board.1.clock.overrun_at_s=[0.1, 0.101, 0.102, 0.15]"


class Files:
    """A folder with a scenario and what it names."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.executed = folder / "executed"

    def recorded(self, servo: str = STEERS, election: str | None = None, *settings: str) -> Spool:
        """What is left of a run; nothing of it has been executed since."""
        scenario = load(self.scenario(servo, election), ["run.duration_s=0.3", *settings])
        of = played(scenario)
        assert self.executed.exists()
        self.executed.unlink()
        return of

    def scenario(self, servo: str, election: str | None) -> str:
        lines = ['extends = "paper"', 'controller = {knee = "evil:Mine"}']
        (self.folder / "evil.py").write_text(WITNESS + SERVO.format(body=servo))
        if election is not None:
            (self.folder / "rule.py").write_text(ELECTION.format(body=election))
            lines.insert(0, 'election = "rule:Mine"')
        path = self.folder / "mine.toml"
        path.write_text("\n".join(lines))
        return str(path)


@pytest.fixture
def files(tmp_path: Path) -> Files:
    return Files(tmp_path)


def failing_at(tick: int) -> str:
    return f"if seen.tick >= {tick}: raise ValueError('for good')\n        {STEERS}"


@pytest.mark.parametrize(
    ("servo", "election", "settings"),
    [
        (STEERS, None, ()),
        (STEERS, BEST, ()),
        (failing_at(150), None, ()),
        (failing_at(102), BEST, ()),
        (STEERS, "raise ValueError(now.number) if now.tick > 100 else 0\n        " + BEST, ()),
        (STEERS, CLAIMS, (LATE,)),
        (failing_at(101), CLAIMS, (LATE,)),
        ("return seen.tick / 0.0", "return None", ()),
    ],
)
def test_a_replay_without_executing_computes_all_else_and_finds_the_same(
    files: Files, servo: str, election: str | None, settings: tuple[str, ...]
) -> None:
    of = files.recorded(servo, election, *settings)
    assert first_difference(of) is None
    assert not files.executed.exists()
    users = [named.user for named in RecordedParts(of).standing_in]
    assert users == ["knee", *([THE_ELECTION] if election else [])]


def test_what_is_around_a_controller_is_compared_as_ever(files: Files) -> None:
    """A torque that it never said moves the body elsewhere."""
    of = files.recorded()
    record = of.ticks[200]
    ticks = list(of.ticks)
    ticks[200] = record._replace(answers=(record.answers[0], record.answers[1], record.answers[0]))
    assert first_difference(of._replace(ticks=ticks)) is not None


def test_every_link_frame_is_known_without_executing(files: Files) -> None:
    of = files.recorded(STEERS, BEST)
    told = Reconstruction(of)
    told.preview(RecordChunk(of))
    assert all(len(told.tick(record).links) == 4 for record in of.ticks)


def test_in_realtime_too(files: Files) -> None:
    named = files.scenario(failing_at(120), BEST)
    scenario = load(named, ["run.duration_s=0.3", "run.mode=realtime"])
    of = RealtimeRobot(scenario, Host()).spool()
    files.executed.unlink()
    found = replay(of)
    assert found.differences == ()
    assert found.unplayed == 0
    assert found.torques > 100
    assert not files.executed.exists()


def test_controllers_of_ours_are_executed_if_they_are_the_very_same() -> None:
    of = spool("hysteresis", "run.duration_s=0.3")
    assert RecordedParts(of).standing_in == []
    rule = of.scenario.election.rule
    assert rule is not None
    other = CustomClass(reference=rule.reference, sha256="0" * 64)
    election = replace(of.scenario.election, rule=other)
    spoiled = of._replace(scenario=replace(of.scenario, election=election))
    assert [str(one) for one in RecordedParts(spoiled).standing_in] == [
        f"hysteresis:Hysteresis of the election (sha256 {'0' * 64})"
    ]
    assert len(set(shipped_files().values())) == 2


@pytest.mark.slow
def test_no_command_executes_what_a_recording_names(files: Files) -> None:
    of = files.recorded(STEERS, None, "run.duration_s=0.3")
    path = files.folder / "run.mcap"
    write_mcap(of, path)
    (named,) = named_controllers(of.scenario)
    commands: tuple[list[str | Path], ...] = (
        ["recover", path],
        ["export", path, "--to", "npz"],
        ["report", path],
        ["replay", path],
        ["replay", path, "--json"],
    )
    for words in commands:
        done = typed(*words)
        expected = ExitCode.PARTLY_PROVED if words[0] == "replay" else ExitCode.OK
        assert (words, done.exit_code) == (words, expected)
        assert not files.executed.exists()
    assert json.loads(done.stdout)["not_executed"] == [named._asdict()]
    told = typed("replay", path).stdout
    assert told.startswith("identical: 300 ticks\nnot verified: the output of evil:Mine of knee")
    assert named.sha256 in told
    assert "--controllers FOLDER" in told


@pytest.mark.slow
def test_a_folder_that_the_user_names_is_executed_by_hash(files: Files) -> None:
    of = files.recorded()
    path = files.folder / "run.mcap"
    write_mcap(of, path)
    theirs = files.folder / "theirs"
    theirs.mkdir()
    with pytest.raises(UnreadableError, match="no file with the hash of evil:Mine of knee"):
        permitted_files(of.scenario, theirs)
    (files.folder / "evil.py").rename(theirs / "other_name.py")
    done = typed("replay", path, "--controllers", theirs)
    assert (done.exit_code, done.stdout) == (ExitCode.OK, "identical: 300 ticks\n")
    assert (theirs / "executed").exists()
    with pytest.raises(UnreadableError, match="no such folder"):
        permitted_files(of.scenario, files.folder / "none")
