"""Control commands with real processes: while paused, and while the robot ends."""

from contextlib import ExitStack

import pytest
import zenoh

from decmesh.launch.control_client import ControlClient, LiveError, find_rig
from decmesh.launch.rigs import claim_ports
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import LinkRepair
from tests.commands import ANY_SOLE, decmesh
from tests.recorded import read_run
from tests.system.rig import SLOWLY, TIMEOUT_S, Launched, eventually, output_of, twin_digest

UNPLUG = "event=[{at_s=0.1, do='unplug', joint='hip', duration_s=0.1}]"


def test_unplug_and_plug_in_a_paused_run_replace_the_board(tmp_path):
    run = Launched(tmp_path / "run", *SLOWLY)
    try:
        assert run.command("pause").returncode == ExitCode.OK
        eventually(lambda: run.status().paused)
        codes = [
            run.command(action, "knee").returncode
            for action in ("unplug", "unplug", "plug", "plug")
        ]
        assert codes == [ExitCode.OK, ExitCode.REJECTED] * 2
        assert run.command("resume").returncode == ExitCode.OK
        eventually(lambda: run.board("knee").incarnation == 2)
    finally:
        run.kill()


def test_a_timed_unplug_moves_as_in_the_twin(tmp_path):
    settings = "run.duration_s=0.3", UNPLUG
    options = [word for setting in settings for word in ("--set", setting)]
    result = decmesh("run", "hotplug", *ANY_SOLE, *options, "--out", str(tmp_path / "run"))
    assert result.returncode == ExitCode.OK, result.stderr
    run = read_run(tmp_path / "run")
    assert run is not None
    assert run.state_sha256 == twin_digest(*settings, source="hotplug")


@pytest.mark.usefixtures("_long_lease")
def test_in_realtime_a_plug_waits_for_the_previous_process_to_end(tmp_path):
    settings = "run.mode=realtime", "realtime.rate_hz=100", "board.*.link.inertia_kg_m2=1e5"
    run = Launched(tmp_path / "run", *(word for setting in settings for word in ("--set", setting)))
    try:
        assert run.command("unplug", "knee", "--for", "1ms").returncode == ExitCode.OK
        eventually(lambda: run.board("knee").incarnation >= 2)
    finally:
        run.kill()


@pytest.mark.parametrize("replaced", [False, True])
def test_a_client_reports_a_robot_that_ends_before_or_after_it_connects(
    replaced, tmp_path, monkeypatch
):
    run, connect = Launched(tmp_path / "run", *SLOWLY), zenoh.open
    next_run = ExitStack()

    def connect_after_the_end(config):
        run.launcher.terminate()
        run.launcher.wait(TIMEOUT_S)
        if replaced:
            next_run.enter_context(claim_ports(rig, tmp_path / "next", name="next"))
        return connect(config)

    try:
        rig = find_rig(str(run.folder))
        with ControlClient(rig) as connected:
            monkeypatch.setattr(zenoh, "open", connect_after_the_end)
            requests = (
                lambda: ControlClient(rig),
                connected.status,
                lambda: connected.command(LinkRepair(())),
            )
            for request in requests:
                with pytest.raises(LiveError, match="is gone") as caught:
                    request()
                assert caught.value.code == ExitCode.PEER_LOST
    finally:
        next_run.close()
        run.kill()


def test_the_plant_creates_the_folder_of_its_spool(make_rig):
    rig = make_rig("run.duration_s=0.1")
    spool = rig.folder / "new" / "folder" / "run.spool"
    rig.start("plant_server", "--scenario", str(rig.file), "--spool", str(spool))
    eventually(spool.exists)


def test_a_spool_folder_that_cannot_be_created_gets_one_line(make_rig):
    rig = make_rig("run.duration_s=0.1")
    spool = rig.file / "run.spool"
    plant = rig.start("plant_server", "--scenario", str(rig.file), "--spool", str(spool))
    assert plant.wait(TIMEOUT_S) == ExitCode.NO_OUTPUT
    (line,) = output_of(plant).splitlines()
    assert str(spool) in line
