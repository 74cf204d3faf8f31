"""Every setting that a message recommends is accepted for the scenario in question."""

import json
import re
import shlex

import pytest

from decmesh.check.text.bus_text import bus_warnings
from decmesh.hosts import libraries
from decmesh.hosts.parts import parts, with_named_hosts
from decmesh.prediction.agreement import agreement
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError, canonical
from tests.commands import decmesh

DATAGRAMS = ["run.mode=realtime", "rig.transport=datagram"]
SLOWEST = ["link.delay_ms=31", "link.jitter_ms=31", "link.reorder=0.1"]
SETTING = re.compile(r"\b(?:run|rig|bus|election|board)\.[\w.*]+=[\w.{}-]*[\w}]")


def alternatives(message):
    """Return the settings of each remedy; `or` separates remedies."""
    remedies = re.split(r"\bor\b", message.rpartition("; ")[2])
    return [settings for remedy in remedies if (settings := SETTING.findall(remedy))]


@pytest.mark.parametrize(
    ("name", "settings"),
    [
        ("paper", ["run.ground_friction=0.3"]),
        ("paper", ["run.ground_friction=0.3", "run.arithmetic=portable"]),
        ("paper", ["rig.transport=datagram"]),
        ("can-fd", ["rig.transport=datagram"]),
        ("add-module", ["rig.transport=datagram"]),
        ("paper", ["rig.transport=datagram", "board.0.mcu.core=cortex-m4f"]),
        ("paper", ["rig.transport=datagram", "run.pace=1"]),
        ("can-fd", ["run.mode=realtime"]),
        ("can-fd", DATAGRAMS),
        ("paper", [*DATAGRAMS, "board.0.mcu.core=cortex-m4f"]),
        ("wireless", ["bus.kind=uart"]),
        ("wireless", ["bus.kind=uart", "election.rounds=1"]),
        ("wireless", ["election.protocol=quorum"]),
        ("wireless", ["election.protocol=event-triggered"]),
        ("paper", ["bus.kind=can", "bus.bit_rate=2000000"]),
        ("can-fd", ["bus.bit_rate=2000000"]),
        ("paper", ["bus.kind=can", "bus.data_bit_rate=2000000"]),
    ],
)
def test_each_remedy_for_a_conflict_is_accepted(name, settings):
    with pytest.raises(ScenarioError) as raised:
        load(name, settings)
    remedies = alternatives(str(raised.value).splitlines()[0])
    assert remedies
    for remedy in remedies:
        load(name, [*settings, *remedy])


def test_can_fd_is_not_recommended_for_a_bit_rate_that_it_rejects():
    with pytest.raises(ScenarioError, match=r"remove this key$"):
        load("paper", ["bus.kind=uart", "bus.bit_rate=3000000", "bus.data_bit_rate=5000000"])


@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
def test_more_rounds_come_with_the_period_that_they_need(protocol):
    settings = [f"election.protocol={protocol}", "election.rounds=1"]
    for period_s in (0.002, 0.1):
        with pytest.raises(ScenarioError, match="use at least") as raised:
            load("paper", [*settings, f"election.period_s={period_s}"])
        assert ("increase election.period_s" in str(raised.value)) == (period_s < 0.1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        [*SLOWEST, "run.link_frame=compact", "election.protocol=quorum", "election.rounds=4"],
        ["link.delay_ms=31", "election.incomplete=keep-last"],
        [*SLOWEST, "bus.kind=uart", "bus.ready_ms=0.462"],
    ],
    ids=["compact frames", "keep-last", "the round needs another byte"],
)
def test_the_advised_rounds_are_accepted_and_sufficient(settings):
    fix = agreement(load("paper", settings)).fix
    assert fix
    assert not agreement(load("paper", [*settings, *fix])).fails


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings"),
    [
        ("paper", ["bus.kind=can"]),
        ("two-arms", ["bus.kind=can-fd"]),
        ("add-module", ["bus.kind=rs485"]),
        ("paper", ["bus.kind=can", "election.rounds=300", "election.period_s=1"]),
        (
            "can-fd",
            ["bus.every_ticks=3", "election.protocol=event-triggered", "election.params.repeats=2"],
        ),
    ],
)
def test_the_options_in_bus_warnings_are_accepted(name, settings):
    scenario = load(name, settings)
    advised = [
        shlex.split(" ".join(options))
        for line in bus_warnings(scenario, bus_forecast(scenario))
        if (options := re.findall(r"--set ([^\s,]+)", line))
    ]
    assert advised
    for overrides in advised:
        load(name, [*settings, *overrides])


@pytest.mark.parametrize(("repeats", "is_warned"), [(1, True), (2, False)])
def test_repeats_that_span_the_gaps_of_a_bus_get_no_warning(repeats, is_warned):
    election = "election.protocol=event-triggered", f"election.params.repeats={repeats}"
    scenario = load("can-fd", ["bus.every_ticks=2", *election])
    lines = bus_warnings(scenario, bus_forecast(scenario))
    assert any(line.startswith("election.protocol") for line in lines) == is_warned


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["built-in", "mujoco"])
def test_deploy_recommends_only_settings_that_it_accepts(engine, tmp_path):
    command = "deploy", "paper", "--set", f"run.engine={engine}"
    process = decmesh(*command, "--to", tmp_path / "first")
    assert "round differently" in process.stderr
    advised = SETTING.findall(process.stderr)
    assert len(advised) == 1
    for setting in advised:
        assert decmesh(*command, "--set", setting, "--to", tmp_path / "second").returncode == 0


@pytest.mark.slow
def test_deploy_recommends_no_override_for_a_resolved_scenario(tmp_path):
    (tmp_path / "scenario.json").write_bytes(canonical(load("paper")))
    process = decmesh("deploy", tmp_path / "scenario.json", "--to", tmp_path / "robot", "--json")
    assert json.loads(process.stdout)["files"]
    assert "--set" not in process.stderr


@pytest.mark.slow
def test_tune_names_every_setting_that_lockstep_needs():
    options = [argument for setting in DATAGRAMS for argument in ("--set", setting)]
    (remedy,) = alternatives(decmesh("tune", "paper", *options).stderr)
    assert load("paper", [*DATAGRAMS, *remedy]).realtime is None


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["built-in", "mujoco"])
def test_only_the_plant_of_a_free_foot_requires_mujoco(engine):
    scenario = with_named_hosts(load("paper", [f"run.engine={engine}", "rig.security=open"]))
    hosts = [
        part.name
        for part in parts(scenario, {})
        if any(line.startswith("mujoco") for line in part.libraries)
    ]
    assert hosts == ["plant"] * (engine == "mujoco")


def test_an_extra_that_is_not_installed_is_required_by_its_range(monkeypatch):
    monkeypatch.setitem(libraries.REQUIREMENTS, "mujoco", "absent-engine>=4.0")
    assert libraries.pinned(extras=["mujoco"]) == ("absent-engine>=4.0",)
