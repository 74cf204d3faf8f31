"""Text for the advice of `check`: the remedy, its evidence, and the events that it leaves out."""

from collections.abc import Sequence

from decmesh.check.network_remedies import changes_bus_hardware
from decmesh.check.rotor_advice import changes_rotors
from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.late_links import late_ticks, waiting_overrides
from decmesh.prediction.network.rounds import has_loss, ignores_loss
from decmesh.prediction.network.trial_events import omitted_events
from decmesh.prediction.stability import Refutation, Stability, is_unstable, overall
from decmesh.scenario.bus_forecast import fits_without_backfill
from decmesh.scenario.finding import Finding
from protocol.process import scenario_loader
from protocol.process.shell import quote_path, set_options
from protocol.robot.event_text import EventFormatter
from protocol.robot.scenario import Scenario

NAMED_EVENTS_MAX = 3
NOT_FOUND = "no stabilising change was found"
NO_OVERRIDES = "a resolved scenario accepts no --set; apply the settings to its TOML file"
UNDECIDED_BUS = "the analysis cannot decide whether this bus suffices; test it with a cut"
ROTOR_NOTE = (
    "the advice below is a change of hardware: armature_kg_m2 is a motor's rotor inertia times its"
    " gear ratio squared"
)
BUS_NOTE = "the advice below is a change of hardware: it needs more bus lines or a faster bus"
LOSS_NOTE = "the rounds below allow for no lost frame: check again with them for the failure rate"


def untried_notes(
    scenario: Scenario, obstacle: str | None, name: str, settings: Sequence[str]
) -> list[str]:
    """Return a note with the command that runs a robot which gets no trial run."""
    needs_run = (
        scenario.realtime is not None or scenario.rig.serial or scenario_loader.is_resolved(name)
    )
    verb = "run" if needs_run else "test"  # `test` needs a TOML file and deterministic runs.
    command = f"decmesh {verb} {quote_path(name)} {set_options(settings)}".rstrip()
    return [f"{obstacle}; to run the robot, use: {command}"] if obstacle else []


def advice_lines(
    scenario: Scenario, result: Stability, obstacle: str | None = None, *, is_resolved: bool = False
) -> list[str]:
    """Return the last lines of the report. The whole remedy, if there is one, ends them.

    They do not repeat the `obstacle` to a trial run, with which the report begins.
    """
    if isinstance(result.unconfirmed, Refutation):
        return [result.unconfirmed]
    is_new = result.unconfirmed and result.unconfirmed != obstacle
    notes = [f"not confirmed: {result.unconfirmed}"] if is_new else []
    if result.advice:
        notes += [BUS_NOTE] if changes_bus_hardware(result.advice) else []
        notes += [ROTOR_NOTE] if changes_rotors(result.advice) else []
        is_replayed = result.agreement is not None and result.agreement.on_trace is not None
        if ignores_loss(scenario, result.advice) and not (
            is_replayed or _recommends_rounds(result)
        ):
            notes.append(LOSS_NOTE)
        claim = "expected" if result.unconfirmed else "verified"
        has_own_law = any(board.controller for board in scenario.boards)  # No model has its loop.
        effect = (
            "end the overload" if has_own_law and is_overloaded(scenario) else "be valid and stable"
        )
        return [*notes, f"{claim} to {effect}: {set_options(result.advice)}"]
    if is_resolved and (is_overloaded(scenario) or is_unstable(overall(result))):
        return [*notes, "a resolved scenario cannot be changed; for advice, check its TOML file"]
    if result.sideways is not None and result.sideways.stable is False:
        remedies = "straighten the knees, widen the stance or strengthen the roll joints"
        return [*notes, f"{NOT_FOUND}; run decmesh tune, or {remedies}"]
    if is_overloaded(scenario):
        too_slow = f"{NOT_FOUND}; the robot needs a faster bus"
        return [*notes, UNDECIDED_BUS if fits_without_backfill(scenario) else too_slow]
    blames_links = result.stable is not False and bool(late_ticks(scenario))
    blames_loss = blames_links and has_loss(scenario)
    blames_delay = bool(waiting_overrides(scenario)) if blames_loss else blames_links
    remedy = "; shorten the link delays" * blames_delay + "; reduce the loss" * blames_loss
    return notes + [NOT_FOUND + remedy] * is_unstable(result)


def _recommends_rounds(result: Stability) -> bool:
    recommended = result.agreement and result.agreement.recommended
    return bool(recommended and recommended.rounds)


def rounds_remedy(result: Stability, *, as_json: bool) -> str | None:
    """Return `warning_remedy` for the warning on the rounds, whose own fix ignores loss."""
    if _recommends_rounds(result) and not as_json:
        return "the recommendation above covers this"
    return warning_remedy(result, as_json=as_json)


def warning_remedy(result: Stability, *, as_json: bool) -> str | None:
    """Return the text that replaces a warning's partial fix. In JSON, each warning stands alone."""
    if not result.advice:
        return None
    return use_options(result.advice) if as_json else "the advice at the end covers this"


def use_options(overrides: Sequence[str]) -> Finding:
    """Return the clause that advises these overrides."""
    return Finding(f"use {set_options(overrides)}", has_override=bool(overrides))


def event_notes(scenario: Scenario) -> list[str]:
    """Return a note that names the events which the verdicts on stability do not cover."""
    omitted, formatter = omitted_events(scenario), EventFormatter.from_scenario(scenario)
    parts = [
        f"{formatter.event(event.command)} at {event.tick * scenario.run.tick_s:g} s"
        for event in omitted[:NAMED_EVENTS_MAX]
    ]
    parts += [f"{len(omitted) - len(parts):,} more"] * (len(omitted) > len(parts))
    parts += ["all events on the leader"] * bool(scenario.leader_events)
    note = f"events that the stability verdicts omit: {'; '.join(parts)}. decmesh test covers them"
    return [note] if parts else []
