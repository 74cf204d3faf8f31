"""The live page shows a collapse while the robot runs, and keeps the scale of the upright body."""

import pytest

from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run, served_page
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
LIMP_HIP = (
    "--set=unattended.how=limp",
    "--set=board.hip.passive.damping_nm_s_rad=12",
    '--set=event=[{at_s=0.1, do="unplug", joint="hip"}]',
)
TRUNK = ".segment[data-segment=trunk]"


def test_a_running_robot_gets_a_notice(browser, tmp_path):
    options = *LIMP_HIP, "--set=run.duration_s=600"
    with live_run(browser, "paper", tmp_path / "run", *options, codes=(130,)) as page:

        def has_notice():
            page.step(200)
            return "collapsed" in page.texts("#notice")[0]

        eventually(has_notice)
        assert page.count(f"{TRUNK}.hanging") == 1


def test_a_body_that_hangs_in_its_first_picture_is_not_enlarged(browser, tmp_path):
    out = tmp_path / "run"
    decmesh("run", "paper", "--twin", "--out", out, *LIMP_HIP, "--set=run.duration_s=2")
    source = recorded_source([out])
    poll = source.poll
    source.poll = lambda _query: poll({"tick": 2000})
    with served_page(browser, source) as page:
        page.wait_for(f"{TRUNK}.hanging")
        (drawing,), (trunk,) = page.boxes("svg.body"), page.boxes(TRUNK)
        assert trunk["top"] - drawing["top"] > 0.9 * trunk["height"], "room for the upright trunk"
