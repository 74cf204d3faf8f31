"""The exits of the boards after a run's last tick are no losses, in the page, `status` or `top`."""

from contextlib import ExitStack

import pytest

from decmesh.launch.control_client import ControlClient, find_rig
from tests.commands import decmesh
from tests.decmesh.live.pages import live_run
from tests.system.rig import TIMEOUT_S, alive, eventually, listening_process, suspended
from tests.system.tools import start_on_terminal

pytestmark = [pytest.mark.slow, pytest.mark.processes, pytest.mark.interpreters]


def test_a_board_that_is_slow_to_exit_leaves_the_last_tick_in_view(each_browser, tmp_path):
    folder = tmp_path / "run"
    with live_run(each_browser, "paper", folder, "--duration", "0.3") as page:
        page.step(299 - page.tick())
        page.wait_for(".tl-one", "hip")
        rig = find_rig(str(folder))
        plant, ankle, knee, hip = (listening_process(rig.address(i).port) for i in range(4))
        with ExitStack() as stack:
            client = stack.enter_context(ControlClient(rig))
            with suspended(knee):
                page.click("#pause", "resume")
                eventually(lambda: client.status().waits_for == ["knee"])
                stack.enter_context(suspended(ankle))
                stack.enter_context(suspended(plant.parent()))  # This stops the plant's timeout.
            eventually(lambda: not alive(knee.pid) and not alive(hip.pid))

            status = client.status()
            boards = [(board.state, board.enabled) for board in status.boards]
            assert boards == [("running", False), ("running", False), ("running", True)]
            assert status.sides == [["ankle", "knee", "hip"]]
            printed = decmesh("status", "--rig", str(folder)).stdout
            assert printed.startswith("tick 300 (0.300 s); ended\n")
            assert "absent" not in printed
            assert start_on_terminal(["top", "--rig", str(folder)], stack).wait(TIMEOUT_S) == 0

            page.wait_for("#mode", "Ended")
            page.wait_for(".past-end .tl-story > :first-child", "run has ended")
            assert page.texts(".boards td:nth-child(2)") == ["running"] * 3
            assert page.count(".body .dead") == 0
            assert alive(plant.pid)
        page.wait_for(".verdict", "PASS")
