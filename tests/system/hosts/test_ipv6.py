"""Real processes at an IPv6 address, with every transport and kind of security."""

import pytest

from protocol.process.addresses import address_problem
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.system.hosts.test_datagrams import SETTINGS
from tests.system.rig import eventually, output_of
from tests.system.verdicts import assert_passed_unless_host_limited

pytestmark = pytest.mark.skipif(address_problem("::1") is not None, reason="there is no IPv6 here")


@pytest.mark.parametrize(
    ("transport", "security"), [("datagram", "secret"), ("datagram", "mtls"), ("stream", "mtls")]
)
@pytest.mark.usefixtures("_long_lease")
def test_a_run_completes(transport, security, tmp_path):
    settings = [
        *(SETTINGS if transport == "datagram" else ()),
        "run.duration_s=0.2",
        "rig.host=::1",
    ]
    if security == "mtls":
        assert decmesh("keys", "paper", "--to", tmp_path / "keys").returncode == ExitCode.OK
        settings += ["rig.security=mtls", f"rig.keys={tmp_path / 'keys'}"]
    options = (f"--set={setting}" for setting in settings)
    result = decmesh("run", "paper", *options, "--out", tmp_path / "run")
    assert_passed_unless_host_limited(result, tmp_path / "run")


def test_a_waiting_board_reports_why_it_cannot_connect(make_rig, tmp_path, monkeypatch):
    robot = make_rig(*SETTINGS, "rig.host=::1")
    with monkeypatch.context() as other_user:
        other_user.setenv("XDG_RUNTIME_DIR", str(tmp_path / "other"))
        knee = robot.board("knee")
    eventually(lambda: "no answer over UDP" in output_of(knee))
    assert "secret" not in output_of(knee)
    robot.plant()
    eventually(lambda: "a different secret" in output_of(knee))
