"""The bus forecast of `check`, compared with simulated runs."""

import json

import pytest
from msgspec.structs import replace

from decmesh.check.text.bus_text import bus_warnings
from decmesh.metrics.network.bus import bus_summary
from decmesh.prediction.agreement import agreement
from decmesh.prediction.network.bus import delay_overrides, overload_fix, wiring_fix
from decmesh.prediction.network.rounds import election_remedy
from decmesh.prediction.stability import stability
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import simulated
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.states import State
from tests.commands import decmesh
from tests.decmesh.check.advised import stability_with_advice
from tests.decmesh.emulation import needs_mujoco

COMPACT_FD = "bus.kind=can-fd", "run.link_frame=compact"
BUSES = [
    '{kind="can-fd",ready_ms=0.4}',
    '{kind="can-fd",background_load=0.3}',
    '{kind="can-fd",arbitration="slots",background_load=0.6}',
    '{kind="can",every_ticks=5}',
    '{kind="rs485",bit_rate=1000000}',
    '{kind="uart",bit_rate=460800,queue_frames=4}',
]


@pytest.mark.slow
@pytest.mark.parametrize("bus", BUSES)
def test_the_forecast_bounds_a_run_and_its_rounds_give_one_winner(bus):
    settings = [f"bus={bus}", "run.duration_s=0.6"]
    scenario = load("can-fd", settings)
    forecast, fix = bus_forecast(scenario), agreement(scenario).fix
    delays = delay_overrides(scenario)
    run = simulated(load("can-fd", [*settings, *fix, *delays]))
    measured = bus_summary(run)
    assert measured.load <= forecast.load + 0.001
    assert 0.5 * forecast.delay_max_ms < measured.delay_max_ms <= forecast.delay_max_ms
    assert (epochs(run).enabled_boards == 1).all()
    assert forecast.overloaded or not measured.dropped
    assert not (run.state == State.EXTRAPOLATING).any()


@pytest.mark.slow
def test_the_slots_of_an_empty_socket_count_towards_the_rounds():
    settings = ["bus.kind=rs485", "event=[]"]
    with_socket = stability(load("add-module", settings)).agreement
    assert with_socket.rounds_needed > agreement(load("paper", settings)).rounds_needed


@pytest.mark.slow
def test_the_advised_rounds_and_delays_cover_a_scheduled_module():
    plug = 'event=[{do="plug",at_s=0.05,joint="neck",module="head"}]'
    settings = ["bus.kind=can", "run.link_frame=compact", "bus.every_ticks=6", "run.duration_s=0.6"]
    empty, used = (load("add-module", [*settings, event]) for event in ("event=[]", plug))
    assert agreement(used).rounds_needed > agreement(empty).rounds_needed
    assert delay_overrides(used) != delay_overrides(empty)
    advised = [*settings, plug, *agreement(used).fix, *delay_overrides(used)]
    assert (epochs(simulated(load("add-module", advised))).enabled_boards == 1).all()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "bus", "fix"),
    [
        ("paper", ["bus.kind=can-fd"], ("run.link_frame=compact",)),
        ("paper", ["bus.kind=can"], ("run.link_frame=compact", "bus.every_ticks=4")),
        ("can-fd", ["bus.background_load=0.8"], ("bus.every_ticks=3",)),
        ("can-fd", ["bus.kind=can", "bus.bit_rate=1e4"], ()),
    ],
)
def test_overload_fix_is_the_smallest_change_that_works(name, bus, fix):
    assert overload_fix(load(name, bus)) == fix
    assert bus_forecast(load(name, [*bus, *fix])).overloaded == (not fix)


@pytest.mark.slow
def test_verified_advice_includes_the_delays_that_it_assumes():
    settings = ["bus.every_ticks=30", "election.enabled=false"]
    result = stability_with_advice(
        load("can-fd", settings), lambda more: load("can-fd", [*settings, *more])
    )
    assert any("lumped_delay_ms" in override for override in result.advice)
    assert not delay_overrides(load("can-fd", [*settings, *result.advice]))


def test_a_module_on_the_largest_quorum_can_be_analysed():
    scenario = load("add-module", ["election.protocol=quorum", "election.rounds=6"])
    first, socket = scenario.boards[:3], scenario.boards[3]
    boards = (*first, *(replace(first[2], joint=f"j{i}") for i in range(61)))
    scenario = replace(
        scenario,
        boards=(
            *(replace(board, lumped_delay_ticks=64) for board in boards),
            replace(socket, parent=63),
        ),
        link_names=tuple(f"s{i}" for i in range(65)),
        election=replace(scenario.election, rounds=128, period_ticks=200),
        events=(
            replace(scenario.events[0], command=replace(scenario.events[0].command, board=64)),
        ),
    )
    assert agreement(scenario).rounds_needed == 128


@pytest.mark.slow
def test_a_slow_bus_changes_the_stability_verdict():
    scenario = load("can-fd", ["bus.every_ticks=30", "election.enabled=false"])
    assert stability(scenario).stable is False
    assert stability(load("can-fd", ["election.enabled=false"])).stable
    assert "ankle (60 ms)" in next(bus_warnings(scenario, bus_forecast(scenario)))


def test_no_stability_is_claimed_if_a_servo_gets_no_data():
    result = stability(load("paper", ["bus.kind=can"]))
    assert (result.stable, result.stable_with_elections) == (None, None)
    assert "knee → ankle" in result.hindrance


@pytest.mark.slow
def test_check_reports_an_overload_and_the_starved_link():
    report = json.loads(decmesh("check", "can-fd", "--set", "run.link_frame=full", "--json").stdout)
    assert report["bus"]["load"] == pytest.approx(1.90, abs=0.01)
    assert "run.link_frame=compact" in report["warnings"][0]
    assert "knee → hip" in report["warnings"][1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "bus", "fix"),
    [
        ("biped", ["bus.kind=can-fd"], ("run.link_frame=compact", "bus.per=limb")),
        ("biped", ["bus.kind=can-fd", "run.link_frame=compact"], ("bus.per=limb",)),
        ("can-fd", ["bus.background_load=0.6"], ("bus.per=cable",)),
        ("can-fd", ["bus.kind=can"], ()),
        ("paper", ["bus.kind=uart", "bus.bit_rate=115200"], ()),
    ],
)
def test_more_lines_are_suggested_only_if_they_cure_the_overload(name, bus, fix):
    scenario = load(name, bus)
    assert wiring_fix(scenario) == fix
    assert ("bus.per" in next(bus_warnings(scenario, bus_forecast(scenario)))) == bool(fix)
    assert bus_forecast(load(name, [*bus, *fix])).overloaded == (not fix)


@pytest.mark.slow
def test_the_forecast_bounds_the_load_of_each_line():
    scenario = load("two-arms", [*COMPACT_FD, "bus.per=limb", "run.duration_s=0.2"])
    forecast, measured = bus_forecast(scenario), bus_summary(simulated(scenario))
    assert len(forecast.lines) > 1
    for bound, line in zip(forecast.lines, measured.lines, strict=True):
        assert bound.name == line.name
        assert 0.7 * bound.load < line.load <= line.load_peak <= bound.load + 1e-9


@pytest.mark.slow
@needs_mujoco
def test_the_advised_rounds_count_both_legs_on_a_shared_line():
    bus = ["bus.data_bit_rate=10000000", "bus.ready_ms=0.57", "election.rounds=2"]
    settings = [*COMPACT_FD, *bus, "event=[]", "run.duration_s=0.3"]
    remedy = election_remedy(load("biped", settings))
    failing = RunAnalysis(simulated(load("biped", settings)))
    assert remedy
    assert remedy in str(failing.verdicts)
    advised = load("biped", [*settings, *remedy.split(" --set ")[1:]])
    assert not RunAnalysis(simulated(advised)).failed_elections
    assert not election_remedy(load("biped", [*settings, "bus.per=limb"]))
