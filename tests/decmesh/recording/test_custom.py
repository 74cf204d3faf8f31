"""Opening a recording executes no code that it names; the recorded output is used instead."""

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
from tests.decmesh.cli.recordings import invoke
from tests.decmesh.spools import run_to_spool, spool
from tests.module_agent.custom_parts import ELECTION, SERVO
from tests.realtime.robot import Host, RealtimeRobot
from tests.recorded import first_difference, replay, write_mcap

pytestmark = pytest.mark.slow

EXECUTION_MARKER = """
import pathlib

pathlib.Path(__file__).with_name("executed").touch()
"""
PD_SERVO = "return -300.0 * seen.error_rad - 40.0 * seen.rate_rad_s"
SELFISH_RULE = "return Vote(Candidate(now.urgency * (1 + self.board), self.board), now.last)"
MAXIMUM_RULE = "return Vote(max([Candidate(now.urgency, self.board), *now.heard]), now.heard == [])"
LATE = "board.1.clock.overrun_at_s=[0.1, 0.101, 0.102, 0.15]"


class Files:
    """A folder with a scenario and the custom modules that it names."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.executed = folder / "executed"

    def recorded(self, servo: str = PD_SERVO, election: str | None = None, *settings: str) -> Spool:
        """Record a run, then delete the marker file that shows that custom code was executed."""
        scenario = load(self.scenario(servo, election), ["run.duration_s=0.3", *settings])
        records = run_to_spool(scenario)
        assert self.executed.exists()
        self.executed.unlink()
        return records

    def scenario(self, servo: str, election: str | None) -> str:
        lines = ['extends = "paper"', 'controller = {knee = "evil:Mine"}']
        (self.folder / "evil.py").write_text(EXECUTION_MARKER + SERVO.format(body=servo))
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
    return f"if seen.tick >= {tick}: raise ValueError('for good')\n        {PD_SERVO}"


@pytest.mark.parametrize(
    ("servo", "election", "settings"),
    [
        (PD_SERVO, None, ()),
        (PD_SERVO, MAXIMUM_RULE, ()),
        (failing_at(150), None, ()),
        (failing_at(102), MAXIMUM_RULE, ()),
        (
            PD_SERVO,
            "raise ValueError(now.number) if now.tick > 100 else 0\n        " + MAXIMUM_RULE,
            (),
        ),
        (PD_SERVO, SELFISH_RULE, (LATE,)),
        (failing_at(101), SELFISH_RULE, (LATE,)),
        ("return seen.tick / 0.0", "return None", ()),
    ],
)
def test_replay_is_identical_without_executing_custom_code(
    files: Files, servo: str, election: str | None, settings: tuple[str, ...]
) -> None:
    records = files.recorded(servo, election, *settings)
    assert first_difference(records) is None
    assert not files.executed.exists()
    users = [named.user for named in RecordedParts(records).substituted]
    assert users == ["knee", *([THE_ELECTION] if election else [])]


def test_the_rest_of_the_robot_is_still_compared(files: Files) -> None:
    """The hip's torque frame is replaced with the ankle's, which the replay must detect."""
    records = files.recorded()
    record = records.ticks[200]
    ticks = list(records.ticks)
    ticks[200] = record._replace(answers=(record.answers[0], record.answers[1], record.answers[0]))
    assert first_difference(records._replace(ticks=ticks)) is not None


def test_link_frames_are_reconstructed_without_executing_custom_code(files: Files) -> None:
    records = files.recorded(PD_SERVO, MAXIMUM_RULE)
    reconstruction = Reconstruction(records)
    reconstruction.preview(RecordChunk(records))
    assert all(len(reconstruction.tick(record).links) == 4 for record in records.ticks)


def test_realtime_replay_is_identical_without_executing_custom_code(files: Files) -> None:
    path = files.scenario(failing_at(120), MAXIMUM_RULE)
    scenario = load(path, ["run.duration_s=0.3", "run.mode=realtime"])
    records = RealtimeRobot(scenario, Host()).spool()
    files.executed.unlink()
    result = replay(records)
    assert result.differences == ()
    assert result.unreplayed == 0
    assert result.torques > 100
    assert not files.executed.exists()


def test_built_in_controllers_are_executed_only_if_their_hash_matches() -> None:
    records = spool("hysteresis", "run.duration_s=0.3")
    assert RecordedParts(records).substituted == []
    rule = records.scenario.election.rule
    assert rule is not None
    other = CustomClass(reference=rule.reference, sha256="0" * 64)
    election = replace(records.scenario.election, rule=other)
    altered = records._replace(scenario=replace(records.scenario, election=election))
    assert [str(named) for named in RecordedParts(altered).substituted] == [
        f"hysteresis:Hysteresis of the election (sha256 {'0' * 64})"
    ]
    assert len(set(shipped_files().values())) == 2


@pytest.mark.slow
@pytest.mark.usefixtures("_each_core_count", "_unencoded_pictures")
def test_no_command_executes_code_named_by_a_recording(files: Files) -> None:
    records = files.recorded(PD_SERVO, None, "run.duration_s=0.3")
    path = files.folder / "run.mcap"
    write_mcap(records, path)
    (named,) = named_controllers(records.scenario)
    commands: tuple[list[str | Path], ...] = (
        ["recover", path],
        ["export", path, "--to", "npz"],
        ["report", path],
        ["replay", path],
        ["replay", path, "--json"],
    )
    for argv in commands:
        done = invoke(*argv)
        expected = ExitCode.PARTLY_PROVED if argv[0] == "replay" else ExitCode.OK
        assert (argv, done.exit_code) == (argv, expected)
        assert not files.executed.exists()
    assert json.loads(done.stdout)["not_executed"] == [named._asdict()]
    output = invoke("replay", path).stdout
    assert output.startswith("identical: 300 ticks\nnot verified: the output of evil:Mine of knee")
    assert named.sha256 in output
    assert "--controllers FOLDER" in output


@pytest.mark.slow
@pytest.mark.usefixtures("_each_core_count")
def test_controllers_in_a_given_folder_are_matched_by_hash_and_executed(files: Files) -> None:
    records = files.recorded()
    path = files.folder / "run.mcap"
    write_mcap(records, path)
    controllers = files.folder / "theirs"
    controllers.mkdir()
    with pytest.raises(UnreadableError, match="no file with the hash of evil:Mine of knee"):
        permitted_files(records.scenario, controllers)
    (files.folder / "evil.py").rename(controllers / "other_name.py")
    done = invoke("replay", path, "--controllers", controllers)
    assert (done.exit_code, done.stdout) == (ExitCode.OK, "identical: 300 ticks\n")
    assert (controllers / "executed").exists()
    with pytest.raises(UnreadableError, match="no such folder"):
        permitted_files(records.scenario, files.folder / "none")
