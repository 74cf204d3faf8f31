"""The advice, the exports and the firmware of a ring with compact frames."""

import json
import re

import pytest

from decmesh.prediction.network.bus import delay_overrides
from decmesh.prediction.network.late_links import waiting_overrides
from decmesh.prediction.redundancy import redundancy, suggest_spare_links
from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError
from tests.commands import ONLY_TICKS, decmesh
from tests.decmesh.emulation import needs_emulator

RING, COMPACT = 'network.spare_links=["ankle-hip"]', "run.link_frame=compact"
CABLES = "bus.kind=can-fd", "bus.per=cable"
FIVE = "body.modules=5", COMPACT, "election.timer=gossip"
FIVE_RING = 'network.spare_links=["j1-j5"]'


def options(*settings):
    return [word for setting in settings for word in ("--set", setting)]


def test_one_rejection_names_all_that_a_ring_needs_of_its_bus():
    settings = ["bus.kind=can-fd", "bus.every_ticks=2"]
    with pytest.raises(ScenarioError) as error:
        load("ring", settings)
    remedy = str(error.value).rpartition("; set ")[2].split(" and ")
    assert load("ring", [*settings, *remedy]).has_compact_copies


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "is_suggested"),
    [
        ((*CABLES, COMPACT), True),
        (CABLES, True),
        (("bus.kind=uart", "bus.bit_rate=3000000"), True),
        (("bus.kind=can-fd", COMPACT), False),
        ((*CABLES, COMPACT, "bus.every_ticks=2"), False),
        (("bus.kind=uart", "bus.bit_rate=600000", COMPACT), False),
    ],
)
def test_a_spare_link_is_suggested_where_it_bridges_a_cut(settings, is_suggested, tmp_path):
    suggestion = suggest_spare_links(load("blackout", settings))
    assert (suggestion is not None) == is_suggested
    pasted = options(*settings, RING, *(suggestion.settings if suggestion else ()))
    result = decmesh("run", "blackout", "--twin", "--no-mcap", "--json", *pasted, cwd=tmp_path)
    assert (result.returncode == 0 and not json.loads(result.stdout)["verdicts"]) == is_suggested


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        (FIVE_RING, "bus.kind=uart", "bus.bit_rate=115200"),
        (FIVE_RING, *CABLES, "link.delay_ms=31", "link.jitter_ms=31"),
        ("link.delay_ms=25", "link.jitter_ms=25"),
    ],
)
def test_no_ring_is_advised_more_rounds_than_its_frames_count(settings, tmp_path):
    assert not redundancy(load("chain", [*FIVE, *settings])).suggested_links
    for command in (["check", "--verbose"], ["run", "--twin", "--no-mcap", "--duration", "0.5"]):
        result = decmesh(*command, "chain", *options(*FIVE, *settings), cwd=tmp_path)
        assert result.stdout
        assert "Traceback" not in result.stderr
        advised = re.findall(r"election\.rounds=(\d+)", result.stdout)
        assert FIVE_RING not in settings or max(map(int, advised), default=0) <= 255


@pytest.mark.slow
def test_the_age_of_data_adds_up_over_several_lines():
    settings = [*FIVE, *CABLES, "bus.ready_ms=0.9", "board.*.lumped_delay_ms=5"]
    scenario = load("chain", settings)
    assert delay_overrides(scenario) == waiting_overrides(scenario)
    assert delay_overrides(scenario)[0] == "board.j1.lumped_delay_ms=8"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "modules", "expected"),
    [("can-fd", 3, set()), ("can", 3, set()), ("can-fd", 4, {"bus.dbc", "standard.dbc"})],
)
def test_an_export_has_only_the_dbc_files_that_describe_a_link(kind, modules, expected, tmp_path):
    settings = f"body.modules={modules}", 'network.spare_links=["j1-j3"]', f"bus.kind={kind}"
    arguments = "--twin", "--duration", "0.05", *ONLY_TICKS, *options(*CABLES, COMPACT, *settings)
    decmesh("run", "chain", *arguments, "--out", tmp_path / "run")
    result = decmesh("export", tmp_path / "run", "--to", "candump", "--out", tmp_path / "can")
    assert {path.name for path in tmp_path.glob("can/*.dbc")} == expected
    assert all(path.stat().st_size for path in (tmp_path / "can").iterdir())
    assert ("bus.dbc" in result.stderr) == bool(expected)


def built_elf(folder, *arguments):
    assert decmesh("firmware", "--core", "cortex-m4f", "--out", folder, *arguments).returncode == 0
    return f"board.ankle.mcu.elf={folder}/cortex-m4f.elf"


@pytest.mark.slow
@needs_emulator
def test_an_elf_without_a_feature_is_named_and_gets_no_suggestion(tmp_path):
    elf = built_elf(tmp_path)
    assert suggest_spare_links(load("paper", [elf])) is None
    for setting in (RING, "election.timer=gossip"):
        result = decmesh("check", "paper", *options(elf, setting))
        assert result.returncode == 2
        assert re.search(f"m4f.elf .*{setting.partition('=')[0]}.*decmesh firmware", result.stderr)


@pytest.mark.slow
@needs_emulator
@pytest.mark.parametrize("stack", [(), ("--define", "STACK_BYTES=2048")])
def test_a_build_with_spare_links_has_the_stack_for_a_cut(stack, tmp_path):
    elf = built_elf(tmp_path, "--define", "SPARE_LINKS=1", *stack)
    assert suggest_spare_links(load("paper", [elf])).links == ("ankle-hip",)
    until_healed = "--duration", "1.35", *ONLY_TICKS
    result = decmesh("run", "ring", "--twin", *until_healed, "--set", elf, cwd=tmp_path)
    assert ("stack overflow" in result.stdout) == bool(result.returncode) == bool(stack)
