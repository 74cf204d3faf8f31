"""The page lists every event, for a running robot and in playback."""

import pytest

from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run, served_page

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
PUSHES = 600
"""The plant keeps 32 events, and runs many more of these between two status requests."""
BURST = (
    f"{{at_s=0.1, every_s=0.002, count={PUSHES},"
    ' do="push", segment="trunk", force_n=1, duration_s=0.001}'
)
OPTIONS = f"--set=event=[{BURST}]", "--set=link.loss=0.05", "--set=link.delay_ms=1"
FROM_START = "0.000 sall links, from the start: loss 5 %, delay 1 ms"


def check_list(page):
    texts = page.texts(".events li")
    assert sum("trunk: pushed" in text for text in texts) == PUSHES
    assert [text for text in texts if "from the start" in text] == [FROM_START]
    assert not any("more" in text for text in texts)


def test_a_running_robot_lists_a_burst_and_the_initial_faults(browser, tmp_path):
    options = *OPTIONS, "--set=run.duration_s=600"
    with live_run(browser, "paper", tmp_path / "run", *options, codes=(130,)) as page:
        page.step(1400)
        page.wait_for(".events", "1.298 s")
        check_list(page)


def test_playback_lists_a_burst_and_the_initial_faults(browser, tmp_path):
    decmesh(
        "run", "paper", "--twin", "--out", tmp_path / "run", *OPTIONS, "--set=run.duration_s=1.4"
    )
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        check_list(page)
