"""The fail-operational states in the playback of a recording."""

import pytest

from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.failsafe_faults import SETTINGS

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
STATE = ".boards td:nth-child(2)"


def test_the_table_names_each_degraded_state_in_full(browser, tmp_path):
    out = tmp_path / "run"
    decmesh("run", "paper", "--twin", "--out", out, *(f"--set={s}" for s in SETTINGS))
    source = recorded_source([out])
    with served_page(browser, source) as page:
        for position, state in ((200, "isolated"), (500, "reconstructing")):
            page.wait_for(".outcome .headline", "Run completed")
            browser.evaluate(
                f"at.value = {position}; at.dispatchEvent(new Event('input', {{bubbles: true}}))"
            )
            page.wait_for(f"{STATE}.degraded", state)
            assert all(page.each(STATE, "e.scrollWidth <= e.clientWidth")), "no text is clipped"
