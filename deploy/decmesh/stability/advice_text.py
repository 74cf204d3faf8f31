"""Text for the advice of `check`: the remedy, its evidence, and the events that it leaves out."""

from decmesh.stability.bus import is_overloaded
from decmesh.stability.late_links import lasting_delays, late_ticks
from decmesh.stability.network_remedies import changes_bus_hardware
from decmesh.stability.rotor_advice import changes_rotors
from decmesh.stability.stability import Stability, is_unstable
from protocol.process.shell import set_options
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import IN_TICKS, LinkChange
from protocol.robot.scenario import Scenario, ScenarioEvent

NAMED_EVENTS_MAX = 3
NOT_FOUND = "no stabilising change was found"
SEE_ADVICE = "the advice at the end covers this"
ROTOR_NOTE = (
    "the advice below is a change of hardware: armature_kg_m2 is a motor's rotor inertia times its"
    " gear ratio squared"
)
BUS_NOTE = "the advice below is a change of hardware: it needs more bus lines or a faster bus"


def advice_lines(scenario: Scenario, result: Stability) -> list[str]:
    """Return the last lines of the report. The whole remedy, if there is one, ends them."""
    notes = [f"not confirmed: {result.unconfirmed}"] if result.unconfirmed else []
    if result.advice:
        notes += [BUS_NOTE] if changes_bus_hardware(result.advice) else []
        notes += [ROTOR_NOTE] if changes_rotors(result.advice) else []
        claim = "expected" if result.unconfirmed else "verified"
        return [*notes, f"{claim} to be valid and stable: {set_options(result.advice)}"]
    if result.sideways is not None and result.sideways.stable is False:
        remedies = "straighten the knees, widen the stance or strengthen the roll joints"
        return [*notes, f"{NOT_FOUND}; run decmesh tune, or {remedies}"]
    if is_overloaded(scenario):
        return [*notes, f"{NOT_FOUND}; the robot needs a faster bus"]
    if is_unstable(result):
        blames_links = result.stable is not False and bool(late_ticks(scenario))
        return [*notes, NOT_FOUND + "; shorten the link delays" * blames_links]
    return notes


def event_notes(scenario: Scenario) -> list[str]:
    """Return a note that names the events which neither the verdicts nor the advice cover."""
    lasting = {(tick, pair) for tick, change in lasting_delays(scenario) for pair in change.pairs}

    def is_covered(event: ScenarioEvent) -> bool:
        change = event.command
        return (
            isinstance(change, LinkChange)
            and IN_TICKS.issuperset(change.changes)
            and all((event.tick, pair) in lasting for pair in change.pairs)
        )

    omitted = [event for event in scenario.events if not is_covered(event)]
    formatter = EventFormatter.from_scenario(scenario)
    parts = [
        f"{formatter.event(event.command)} at {event.tick * scenario.run.tick_s:g} s"
        for event in omitted[:NAMED_EVENTS_MAX]
    ]
    parts += [f"{len(omitted) - len(parts):,} more"] * (len(omitted) > len(parts))
    parts += ["all events on the leader"] * bool(scenario.leader_events)
    note = f"events that check does not simulate: {'; '.join(parts)}. decmesh test covers them"
    return [note] if parts else []
