"""All settings of a recorded run except its events, from the tables that `decmesh save` writes."""

from collections.abc import Iterator, Mapping
from typing import Any

from msgspec.structs import replace

from decmesh.recording.arrays import Recording
from decmesh.report.comparison.board_settings import board_settings, body_settings, rate_hz
from decmesh.report.comparison.setting import (
    CHECKSUM,
    HASH,
    HASH_DIGITS,
    NONE,
    VARIES,
    Setting,
    Settings,
    derived,
    leaves,
    table_settings,
    trace_text,
    value_text,
)
from decmesh.scenario.inverse_events import pairs_of
from decmesh.scenario.inverse_tables import fault_keys, scenario_tables
from decmesh.scenario.schema.bus_table import BusTable
from decmesh.scenario.schema.tables import ScenarioTable
from decmesh.scenario.schema.units import Table, duration, in_ms, preimage, table_of
from decmesh.text.overview import MODES
from decmesh.upgrade.origin import Origin
from decmesh.upgrade.scenario_files import with_recorded_rules
from module_agent.firmware.superposition import FULL
from plant_server.spool.facts import BOARD_EDITS, EDITS
from protocol.checked_sources import BOARD
from protocol.edits import edits_id
from protocol.robot.biped import PITCH_JOINTS, SIDES
from protocol.robot.bus import bus_settings
from protocol.robot.events import PERFECT
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

LISTED_APART = ("board", "body", "link")


def run_settings(recording: Recording, link_tables: list[Table] | None) -> Settings:
    """Return the settings, from the general to the specific.

    `link_tables` replace those of the scenario, which lack traces and protected faults.
    """
    scenario = recording.trajectory.scenario
    scenario = replace(scenario, failsafe=Origin(recording.facts).failsafe(scenario, 0))
    return scenario_settings(scenario, link_tables)


def scenario_settings(scenario: Scenario, link_tables: list[Table] | None) -> Settings:
    """Return `run_settings` for a scenario with its own rules."""
    tables = with_recorded_rules(scenario_tables(scenario), scenario)
    joints = [board["joint"] for board in tables["board"]]
    return {
        "scenario": Setting(value_text(scenario.name)),
        "board": Setting(", ".join(joints)),
        **_general_settings(scenario, tables),
        **_link_settings(scenario, tables.get("link", []) if link_tables is None else link_tables),
        **board_settings(scenario),
        **(body_settings(scenario, tables["body"]) if scenario.has_two_legs else {}),
    }


def origin_settings(recording: Recording) -> Settings:
    """Return the way of execution, the versions and the edits, which no scenario file has."""
    facts = recording.facts
    mode = "realtime" if recording.realtime is not None else str(facts.get("mode", NONE))
    values = {
        "mode": MODES.get(mode, mode),
        **{f"version of {name}": version for name, version in facts.get("versions", {}).items()},
        "arithmetic fingerprint": facts.get("fingerprint"),
        "substituted boards": ", ".join(recording.trajectory.substituted),
        **_edits(facts),
    }
    return {
        value_text(name): Setting(value_text(str(value or NONE))) for name, value in values.items()
    }


def _edits(facts: Mapping[str, Any]) -> dict[str, str]:
    """Return the checksums of edited sources, and of boards that ran with other edits."""
    edits = facts.get(EDITS, {})
    shared = edits_id({name: edit for name, edit in edits.items() if name.startswith(BOARD)})
    boards = {
        f"the firmware of {joint}": edit
        for joint, edit in facts.get(BOARD_EDITS, {}).items()
        if edit != shared
    }
    return {f"edit of {name}{CHECKSUM}": edit for name, edit in (edits | boards).items()}


def _general_settings(scenario: Scenario, saved: Table) -> Settings:
    rig, run = scenario.rig, scenario.run
    tables = {key: value for key, value in saved.items() if key not in LISTED_APART}
    tables |= {"allow": list(rig.allow), "tolerate": rig.tolerate}
    tables |= {"rig": {"transport": rig.transport}, "body": {"legs": len(scenario.legs)}}
    tables["run"] |= {"pace": run.pace, "engine": run.engine}
    tables["network"] = saved.get("network", {}) | {"spare_links": _spare_links(scenario)}
    defaults: Table = {"run": {"engine": "mujoco"}} if scenario.has_two_legs else {}
    if (air := scenario.election.air) is not None:
        tables["election"] |= {"weakest": _fraction(air.weakest), "noise": _fraction(air.noise)}
    if (bus := scenario.bus) is not None:
        tables["bus"] = table_of(BusTable, bus)
        defaults["bus"] = table_of(BusTable, bus_settings(bus.kind)) | {"kind": None}
    if (realtime := scenario.realtime) is not None:
        rates_hz = {rate_hz(scenario, board.ticks_per_period or 1) for board in scenario.boards}
        tables["run"]["mode"] = "realtime"
        tables["realtime"] = {
            "rate_hz": rates_hz.pop() if len(rates_hz) == 1 else VARIES,
            "missed": realtime.missed,
            "age_max_ms": duration(realtime.age_ticks_max, in_ms(run.tick_s)),
        }
    settings = derived(table_settings(tables, ScenarioTable), dict(leaves(defaults)))
    if (rule := scenario.election.rule) is not None:
        settings[f"election.rule{HASH}"] = Setting(rule.sha256[:HASH_DIGITS])
    unused = ("body.",) if realtime is not None else ("body.", "realtime.")
    return {
        key: setting
        for key, setting in settings.items()
        if key == "body.legs" or not key.startswith(unused)
    }


def _fraction(steps: int) -> float:
    """Return the shortest fraction of full strength that is rounded down to a number of steps."""
    return steps and preimage(steps, lambda share: int(share * FULL), (steps + 0.5) / FULL)


def _spare_links(scenario: Scenario) -> list[str]:
    names = list(map(scenario.link_name, scenario.spare_links))
    planar = [_in_both_legs(scenario, name) for name in names]
    merged = (
        both if both and planar.count(both) == len(SIDES) else name
        for name, both in zip(names, planar, strict=True)
    )
    return list(dict.fromkeys(merged))


def _in_both_legs(scenario: Scenario, link: str) -> str | None:
    """Return the name of a leg's link without the side; None for any other link."""
    (side, _, one), (other_side, _, other) = (end.partition("_") for end in link.split("-"))
    is_in_leg = scenario.has_two_legs and side == other_side and {one, other} <= {*PITCH_JOINTS}
    return f"{one}-{other}" if is_in_leg else None


def _link_settings(scenario: Scenario, tables: list[Table]) -> Settings:
    """Return each parameter for all links, for a link of both legs, a link and a direction."""
    perfect = fault_keys(PERFECT._asdict(), scenario) | {"protected": False, "trace": NONE}
    values = {pair: dict(perfect) for pair in all_pairs(scenario.adjacency)}
    for table in tables:
        own = {key: table[key] for key in table.keys() & perfect.keys()}
        if "trace" in own:
            own["trace"] = trace_text(own["trace"])
        for pair in pairs_of(table, scenario):
            values[pair] |= own
    settings: Settings = {}
    for name, default in perfect.items():
        for pair, parameters in values.items():
            text, group = value_text(parameters[name]), None
            for key in _link_keys(scenario, pair, name):
                known = settings.get(key, Setting(text)).text
                common = text if known == text else VARIES
                settings[key], group = Setting(common, common != value_text(default), group), key
    return settings


def _link_keys(scenario: Scenario, pair: tuple[int, int], name: str) -> Iterator[str]:
    """Yield the keys that set a parameter of a directed link, from the widest to the narrowest."""
    link = scenario.link_name((min(pair), max(pair)))
    yield f"link.{name}"
    if both := _in_both_legs(scenario, link):
        yield f"link.{both}.{name}"
    yield f"link.{link}.{name}"
    yield f"link.{scenario.link_name(pair)}.{name} (one way)"
