"""Each present board has a line up to the limit, in its own colour, and so has the selected one."""

import pytest

import decmesh
from decmesh.live.curves import LINES_MAX, curves
from decmesh.live.lifecycle import recorded_source
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.system.rig import eventually

TORQUE_KEYS = ".tl-charts figure:nth-child(3) .tl-key:not([hidden])"


def swatches(page):
    entry = "[e.firstChild.textContent.trim(), e.style.getPropertyValue('--swatch')]"
    return dict(page.each(TORQUE_KEYS, entry))


def test_the_page_receives_a_line_for_every_board():
    joints = [f"j{n}" for n in range(LINES_MAX + 1)]
    plots = curves(joints, joints, [], in_realtime=True, bus_lines=[])
    assert [(plot.names, plot.boards) for plot in plots] == [(joints, tuple(range(13)))] * 4


@pytest.mark.slow
@NEEDS_BROWSER
@pytest.mark.parametrize("modules", [12, 30])
def test_lines_have_the_colours_of_the_epoch_strip(browser, tmp_path, modules):
    settings = {"body.modules": modules, "run.duration_s": 0.1}
    decmesh.run("chain", set=settings, follow_up=False).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        browser.evaluate("import('./strip.js').then((strip) => { window.strip = strip; })")
        page.wait("window.strip")
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        for joint in ("j2", "j7", f"j{modules}"):
            page.click(f"[data-board={joint}]")
            eventually(lambda joint=joint: joint in swatches(page) and "top" not in swatches(page))
            lines = swatches(page)
            colours = [browser.evaluate(f"strip.boardColour({name[1:]} - 1)") for name in lines]
            assert len(lines) == len(set(colours)) == LINES_MAX
            assert all(colour in line for colour, line in zip(colours, lines.values(), strict=True))


@pytest.mark.slow
@NEEDS_BROWSER
def test_a_holder_has_a_line_while_it_is_selected(browser, tmp_path):
    settings = {"run.duration_s": 0.1, "event": []}
    decmesh.run("biped", set=settings, follow_up=False).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        chains = set(swatches(page))
        assert len(chains) == 6
        page.click(".boards [data-select='board:left_ankle_roll']")
        eventually(lambda: set(swatches(page)) == {*chains, "L ankle_roll"})
