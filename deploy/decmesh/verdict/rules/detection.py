"""The warnings of a run. Terminal, summary, report, `Result` and studies all take them from here.

To add one, add a `WarningKind`, and append a function that yields it to `CHECKS`. If a summary or
report shows its numbers too, compute them in `RunMetrics`.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from functools import reduce
from itertools import chain
from math import ceil, degrees, log10
from operator import or_

import numpy as np

from decmesh.metrics.injected.faults import part_faults
from decmesh.metrics.injected.lost_events import LostEvent, event_name, pending_events
from decmesh.metrics.injected.program_faults import ignored_fault_warning
from decmesh.metrics.injected.silent_boards import silent_boards
from decmesh.metrics.network.election_recovery import Problem
from decmesh.metrics.network.plugs import early_fault_warnings, late_plug_warnings
from decmesh.metrics.network.wrong_winners import wrong_winner_line
from decmesh.metrics.posture.chatter import chatter_clauses
from decmesh.metrics.posture.foot_margin import (
    ROCKING_RAD,
    friction_limit,
    least_margin,
    peak_friction,
    sole_of,
)
from decmesh.metrics.posture.growing_sway import growing_sway
from decmesh.metrics.posture.holders import dead_ankle_link, strayed_holders, undriven_holders
from decmesh.metrics.posture.joint_limits import saturated_joints, stopped_joints
from decmesh.metrics.posture.loose_joints import swinging_joints
from decmesh.metrics.posture.lost_posture import lost_postures
from decmesh.metrics.posture.sideways_sway import growing_sideways_sway
from decmesh.metrics.posture.stance import topple
from decmesh.metrics.posture.starved_joints import starvation_line, starved_joints
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.epochs import WITHOUT_AGREEMENT, Epochs
from decmesh.recording.realtime_times import SilentLink
from decmesh.recording.time_range import EXCERPT
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.messages.clock_notes import free_timer_remedy
from decmesh.scenario.messages.remedies import LONGER_RUN
from decmesh.tabular.column_statistics import matching_rows
from decmesh.verdict.records.kinds import RunWarning, WarningKind, clauses
from decmesh.verdict.rules.election_verdict import certain_loss
from decmesh.verdict.rules.fall_cause import collapse_cause, fall_cause
from decmesh.verdict.rules.safe_state import safe_boards
from plant_server.session.record import COMPLETE, DIVERGED, FELL
from plant_server.session.termination import DIED
from plant_server.spool.facts import substitution_text
from protocol.robot.biped import ANKLES
from protocol.robot.event_text import EventFormatter
from protocol.robot.scenario import SUBSTEPS_MAX, ElectionSettings
from protocol.robot.states import FaultCode

EDGE_M = 1e-5
"""Numerical error of a centre of pressure at an edge of the sole."""
SLIP_MAX = 0.02
"""Fraction of the sole's length. Soft contacts let a foot creep by less."""


def detected_warnings(metrics: RunMetrics) -> list[RunWarning]:
    """Return the warnings about a run's own ticks, except lost events, in the order of `CHECKS`."""
    scoped = metrics.trajectory.scoped
    return [
        warning if check in OF_WHOLE_RUN else warning._replace(finding=scoped(warning.finding))
        for check in CHECKS
        for warning in check(metrics)
    ]


def _substitution(metrics: RunMetrics) -> Iterator[RunWarning]:
    if joints := metrics.trajectory.substituted:
        fix = "decmesh test and decmesh run without --twin start it"
        yield RunWarning(WarningKind.SUBSTITUTED_BOARD.value, substitution_text(joints), advice=fix)
    for reference in metrics.trajectory.scenario.rig.overridden_controllers:
        finding = f"{reference} runs on no board, because another controller has priority"
        fix = (
            "set it for the board itself, e.g. as board.hip.controller or board.left_hip.controller"
        )
        yield RunWarning(WarningKind.SUBSTITUTED_BOARD.value, finding, advice=fix)


def fall_warnings(metrics: RunMetrics) -> Iterator[RunWarning]:
    """Yield the warning about a fall, a collapse or a divergence."""
    run = metrics.trajectory
    when = _at(run, run.end_tick)
    if run.ending == FELL:
        causes = tuple(filter(None, [fall_cause(run), *_not_reached(run)]))
        yield RunWarning(WarningKind.FALL.value, f"the body fell {when}", causes=causes)
    if collapse := metrics.collapse:
        verb = "had already collapsed" if run.may_be_earlier(collapse.tick) else "collapsed"
        finding = f"the body {verb} {_at(run, collapse.tick)}"
        cause = collapse_cause(run, collapse)
        yield RunWarning(WarningKind.FALL.value, finding, collapse.joint, (cause,))
    if run.ending == DIVERGED:
        finding, fix = f"the integration diverged {when}", divergence_fix(run)
        yield RunWarning(WarningKind.DIVERGENCE.value, finding, None, _not_reached(run), fix)


def divergence_fix(run: Trajectory) -> str:
    """Return the change that shortens the integration steps of a run."""
    at_limit = run.scenario.run.substeps >= SUBSTEPS_MAX
    return "reduce run.tick_ms" if at_limit else "increase run.substeps"


def _not_reached(run: Trajectory) -> tuple[str, ...]:
    """Return a clause that names the events that an early ending prevented, if there are any."""
    if not (pending := pending_events(run.scenario, run.events)):
        return ()
    rest = f"and {len(pending) - 1:,} more were" if len(pending) > 1 else "was"
    first = event_name(EventFormatter.from_scenario(run.scenario), pending[0])
    return (f"{first} {rest} not executed",)


def lost_events(metrics: RunMetrics) -> Iterator[LostEvent]:
    """Yield the warnings about events without effect.

    Unlike other warnings, each keeps its faults, so that a follow-up in which they act can
    withdraw it.
    """
    run = metrics.trajectory
    yield from metrics.fault_log.lost
    yield from (ignored_fault_warning(run.scenario, fault) for fault in run.ignored_faults)
    if run.scenario.realtime is not None and run.ending == COMPLETE:
        yield from late_plug_warnings(metrics.plugs, run.tick_s)
        yield from early_fault_warnings(run, metrics.plugs)


def lost_warning(lost: LostEvent) -> RunWarning:
    """Return one of the `lost_events` as a plain warning."""
    return RunWarning(WarningKind.LOST_EVENT.value, lost.finding, lost.joint, advice=lost.advice)


def posture_warnings(metrics: RunMetrics) -> Iterator[RunWarning]:
    """Yield the warnings about lost postures, unless a fall or a divergence ended the run."""
    run = metrics.trajectory
    if run.ending in (FELL, DIVERGED):
        return
    joints = metrics.sampled_joints
    lost = list(lost_postures(joints))
    lost += [new for new in swinging_joints(joints) if all(new.joint != old.joint for old in lost)]
    lost += [new for new in strayed_holders(joints) if all(new.joint != old.joint for old in lost)]
    for joint, from_s, until_s, error_deg, undriven in lost:
        until = "the end" if until_s is None else f"{until_s:.2f} s"
        message = (
            f"{joint} was up to {error_deg:.0f}° off its reference from {from_s:.2f} s to {until}"
            f"{', in the end with no board driving it' if undriven else ''}"
        )
        causes = part_faults(run, [joint], from_s, until_s)
        yield RunWarning(WarningKind.OFF_REFERENCE.value, message, joint, causes)
    for kind, where, stays in (
        (WarningKind.SATURATION, "at its torque limit", saturated_joints(joints)),
        (WarningKind.END_STOP, "on its end stop", stopped_joints(joints)),
    ):
        for stay in stays:
            message = (
                f"{stay.joint} stayed {where} from {stay.from_s:.2f} s to {stay.until_s:.2f} s"
            )
            causes = part_faults(run, [stay.joint], stay.from_s, stay.until_s)
            yield RunWarning(kind.value, message, stay.joint, causes)
    legs = [leg.sampled_joints for leg in metrics.legs.values()]
    for starved in chain.from_iterable(starved_joints(leg, run) for leg in legs or [joints]):
        causes = part_faults(run, run.joints, starved.from_s, starved.until_s)
        message = starvation_line(starved)
        yield RunWarning(WarningKind.STARVED_JOINT.value, message, starved.joint, causes)


def _safe_boards(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    in_legs = [safe_boards(leg.trajectory) for leg in metrics.legs.values()]
    others = safe_boards(run, run.scenario.holders if in_legs else None)
    for safe in chain(*in_legs, others):
        joint, from_s, until_s = safe
        causes = part_faults(run, run.joints, from_s, until_s)
        until = "the end" if until_s is None else f"{until_s:.2f} s"
        finding = f"{joint} rejected its readings and did not drive from {from_s:.2f} s to {until}"
        if not causes:
            finding += ", although no injected fault was active"
        yield RunWarning(WarningKind.SAFE_STATE.value, finding, joint, causes)


def _deaths(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    for joint, tick, reason in run.lost.deaths:
        message = f"{joint} {'died' if reason == DIED else 'timed out'} {_at(run, tick)}"
        yield RunWarning(WarningKind.BOARD_DEATH.value, message, joint)


def _silent_boards(metrics: RunMetrics) -> Iterator[RunWarning]:
    for joint, from_s in silent_boards(metrics.trajectory):
        message = f"{joint} sent no torque from {from_s:.2f} s to the end"
        yield RunWarning(WarningKind.BOARD_DEATH.value, message, joint)


def _silent_links(metrics: RunMetrics) -> Iterator[RunWarning]:
    outages: dict[str, list[SilentLink]] = {}
    for outage in metrics.realtime_times.silent_links if metrics.realtime_times else ():
        outages.setdefault(outage.link, []).append(outage)
    for link, link_outages in outages.items():
        longest = max(link_outages, key=lambda entry: entry.until_s - entry.from_s)
        times = sum(entry.receiver == longest.receiver for entry in link_outages)
        ending = "recovered at" if longest.recovered else "was still silent at"
        message = f"link {link} went silent at {longest.from_s:.2f} s"
        message += f" and {ending} {longest.until_s:.2f} s"
        if times > 1:
            message += f" (the longest of {times} outages)"
        yield RunWarning(WarningKind.SILENT_LINK.value, message)


def _faults(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    for joint, tick, code, text in run.lost.faults:
        fault, error = f"fault {code} ({FaultCode(code).label})", "".join(text.splitlines()[:1])
        message = f"{joint} failed {_at(run, tick)}: {fault}, {error}{_location(text)}"
        yield RunWarning(WarningKind.CONTROLLER_FAULT.value, message, joint)


def _non_finite_torques(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    for board in metrics.degraded:
        message = f"{board.joint} commanded a non-finite torque in {_ticks(board.ticks)}"
        message += f", first {_at(run, board.tick)}"
        yield RunWarning(WarningKind.CONTROLLER_FAULT.value, message, board.joint)


def _location(fault_text: str) -> str:
    """Return a clause with the line of an exception, from the frames of `sandbox.summary`.

    The innermost frame may be a library's. The outermost is in the file of the custom class.
    """
    frames = re.findall(r"\n([^\n:]+):(\d+)(?= in |$)", fault_text, re.MULTILINE)
    if not frames:
        return ""
    custom = next(frame for frame in frames if frame[0] == frames[-1][0])
    return ", at " + ", called from ".join(map(":".join, dict.fromkeys([frames[0], custom])))


def _overruns(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    for joint, load in run.mcu.items():
        if load.first_overrun_tick is not None:
            detail = f"its worst tick needs {ceil(load.load_max * load.clock_mhz):,} MHz"
            if not run.scenario.boards[run.scenario.joints.index(joint)].has_mailbox_firmware:
                detail = f"at {load.clock_mhz:g} MHz it was busy and wrote no torque in them"
            message = (
                f"{joint} overran {load.overruns:,} of {_ticks(load.ticks)}, first"
                f" {_at(run, load.first_overrun_tick)}"
            )
            yield RunWarning(WarningKind.OVERRUN.value, message, joint, (detail,))


def _early_frames(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    if (bus := run.scenario.bus) is None or run.scenario.has_step_boards:
        return
    for joint, load in run.mcu.items():
        if (busy_s := load.load_max * run.tick_s) > bus.ready_s:
            busy_ms = ceil(busy_s * 1e6) / 1e3
            fix = "mcu.clock_mhz" if busy_ms >= run.tick_s * 1e3 else "bus.ready_ms to match"
            message = (
                f"{joint} computed for up to {busy_ms:g} ms, but its frames were queued at"
                f" bus.ready_ms = {bus.ready_s * 1e3:g}"
            )
            yield RunWarning(
                WarningKind.EARLY_FRAMES.value, message, joint, advice=f"increase {fix}"
            )


def bus_overload(metrics: RunMetrics, fix: str) -> RunWarning:
    """Describe the frames that a run's bus has dropped. `fix` is the remedy for built-in boards."""
    bus = metrics.bus
    assert bus is not None
    message = f"the bus is overloaded and dropped {bus.dropped:,} of {bus.sent:,} frames"
    if len(bus.lines) > 1 and (lines := [link.line for link in bus.links if link.dropped]):
        message += f", on {', '.join(dict.fromkeys(lines))}"
    if metrics.trajectory.scenario.has_step_boards:
        fix = "send fewer or shorter frames, or raise the bit rate"
    return RunWarning(WarningKind.BUS_OVERLOAD.value, message, advice=fix)


def _bus(metrics: RunMetrics) -> Iterator[RunWarning]:
    if (bus := metrics.bus) is None:
        return
    if bus.dropped:
        yield bus_overload(metrics, "see decmesh check")
    for link in bus.links:
        if link.starved:
            name = f"{link.sender} → {link.receiver}"
            message = f"the bus starved link {name} for {link.gap_max_ms:,g} ms"
            yield RunWarning(WarningKind.STARVED_LINK.value, message, link.receiver)


def _shared_identifiers(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    for identifier, senders in run.bus.shared_identifiers.items() if run.bus else ():
        joints = ", ".join(run.scenario.joints[sender] for sender in senders)
        message = (
            f"{joints} sent the identifier {identifier:#x} with different data, which collides on"
            " a real bus"
        )
        fix = "give each board its own identifiers"
        yield RunWarning(WarningKind.SHARED_IDENTIFIER.value, message, advice=fix)


def sway_warnings(metrics: RunMetrics, only_from_rad: float | None = None) -> Iterator[RunWarning]:
    """Yield the warning about a growing sway. `only_from_rad` asks for a large growth."""
    run = metrics.trajectory
    if run.ending in (FELL, DIVERGED):
        return
    sideways = growing_sideways_sway(run, metrics.samples, only_from_rad)
    if growth := sideways or growing_sway(run, metrics.variables, only_from_rad):
        subject = "the sideways sway grew" if sideways else "the sway grew"
        subject = "a sensor's drift increased the lean" if growth.follows_drift else subject
        message = (
            f"{subject} from {growth.from_deg:.3g}° to {growth.until_deg:.3g}° between "
            f"{growth.from_s:g} s and {growth.until_s:g} s"
        )
        causes = part_faults(run, run.joints, growth.from_s, growth.until_s)
        yield RunWarning(WarningKind.GROWING_SWAY.value, message, causes=causes)


def _chatter(metrics: RunMetrics) -> Iterator[RunWarning]:
    if joints := metrics.oscillations.joints:
        end_s = metrics.trajectory.end_tick * metrics.trajectory.tick_s
        finding, *others = chatter_clauses(joints, end_s)
        yield RunWarning(WarningKind.CHATTER.value, finding, causes=tuple(others))


def _sole(metrics: RunMetrics) -> Iterator[RunWarning]:
    if metrics.feet:
        return
    kind = WarningKind.SOLE_EXCEEDED.value
    if findings := list(_sole_findings(metrics)):
        yield RunWarning(kind, findings[0], causes=tuple(findings[1:]))
    elif point_m := metrics.toppling_capture_m:
        finding = (
            "the body was toppling when the run ended: stopping it needed a sole of"
            f" {100 * abs(point_m):,.1f} cm {'ahead of' if point_m > 0.0 else 'behind'} the ankle"
        )
        yield RunWarning(kind, finding, advice=LONGER_RUN)


def _sole_findings(metrics: RunMetrics) -> Iterator[str]:
    run, needed, sole = metrics.trajectory, metrics.sole_needed, sole_of(metrics.trajectory)
    margin_m, worst_tick = least_margin(run, metrics.contact.cop_m)
    tips = margin_m < -EDGE_M
    if tips:
        digits = max(ceil(-log10(-100 * margin_m)), 1)  # The excess must be visible.
        lengths_m = needed.ahead_m, needed.behind_m, sole.ahead_m, sole.behind_m
        ahead, behind, toes, heel = (f"{100 * each:,.{digits}f} cm" for each in lengths_m)
        yield (
            f"the foot needed {ahead} ahead of and {behind} behind the ankle, but"
            f" {'the' if run.scenario.boards[0].foot else 'a plausible'} sole has {toes} and"
            f" {heel}; the worst moment was at {worst_tick * run.tick_s:.3f} s"
        )
    if (tick := metrics.contact.tilted_tick) is not None:
        yield f"the foot's tilt passed {degrees(ROCKING_RAD):g}° {_at(run, tick)}"
    if unloaded := matching_rows(metrics.contact.cop_m, np.isinf):
        yield (
            f"the foot carried almost no weight for {_ticks(needed.unloaded_ticks)},"
            f" first at {(run.start_tick + unloaded[0]) * run.tick_s:.3f} s"
        )
    # The friction that a tipping or unloaded foot would need adds no information.
    if not tips and not unloaded:
        friction, tick = peak_friction(run, metrics.contact.friction)
        if friction > friction_limit(run):
            yield (
                f"the foot would slip: it needed a coefficient of friction of {friction:.2f}"
                f" at {tick * run.tick_s:.3f} s, but the ground has"
                f" {run.scenario.run.ground_friction:g}"
            )


def _slip(metrics: RunMetrics) -> Iterator[RunWarning]:
    run, sole = metrics.trajectory, metrics.trajectory.scenario.boards[0].foot
    if run.foot is None or sole is None:
        return
    slip_m, start_m = 0.0, run.foot_column("slip_m")[0]
    for part in run.blocks():
        tilt_rad = part.foot_column("tilt_rad")
        if part.support is not None:
            tilt_rad = tilt_rad - part.support[:, 0]
        # Turning about an edge moves the ankle too, so measure at that edge.
        edge_m = np.where(tilt_rad > 0.0, sole.ahead_m, -sole.behind_m)
        moved_m = part.foot_column("slip_m") - start_m + edge_m * (np.cos(tilt_rad) - 1.0)
        slip_m = max(slip_m, float(np.abs(moved_m[np.isfinite(moved_m)]).max(initial=0.0)))
    if slip_m > SLIP_MAX * (sole.ahead_m + sole.behind_m):
        yield RunWarning(WarningKind.FOOT_SLIP.value, f"the foot slipped by {100 * slip_m:.1f} cm")


def _stance(metrics: RunMetrics) -> Iterator[RunWarning]:
    if not metrics.feet or metrics.trajectory.ending == DIVERGED:
        return
    run, found = metrics.trajectory, []
    for ankle, (side, foot) in zip(ANKLES, metrics.feet.items(), strict=True):
        for kind, tick, motion, limit in (
            (WarningKind.SOLE_EXCEEDED, foot.tilted_tick, f"tilted by {foot.tilt_deg:.1f}°", "5°"),
            (
                WarningKind.FOOT_SLIP,
                foot.shifted_tick,
                f"shifted by {foot.shift_cm:.1f} cm",
                "2 cm",
            ),
        ):
            if tick is not None:
                finding, onset = f"the {side} foot {motion}", f"it reached {limit} {_at(run, tick)}"
                found.append(RunWarning(kind.value, finding, run.joints[ankle], (onset,)))
    yield from found or _toppling(run)


def _toppling(run: Trajectory) -> Iterator[RunWarning]:
    if toppling := topple(run):
        message = (
            f"the body was toppling {toppling.direction} when the run ended: its capture point was"
            f" {100 * toppling.beyond_m:,.1f} cm beyond the feet"
        )
        yield RunWarning(WarningKind.SOLE_EXCEEDED.value, message, advice=LONGER_RUN)


def _undriven_holders(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    if run.ending in (FELL, DIVERGED, EXCERPT) or not (joints := list(undriven_holders(run))):
        return
    reported = _reported_joints(metrics)
    for joint in (joint for joint in joints if joint not in reported):
        causes = part_faults(run, [joint], (run.end_tick - 1) * run.tick_s, None)
        message = f"{joint} was not driven when the run ended"
        yield RunWarning(WarningKind.UNDRIVEN_HOLDER.value, message, joint, causes)


def _reported_joints(metrics: RunMetrics) -> set[str | None]:
    """Return the joints whose lack of drive another warning explains."""
    checks = _deaths, _silent_boards, _faults, _non_finite_torques, _safe_boards, posture_warnings
    return {warning.joint for check in checks for warning in check(metrics)}


def _ankle_link(metrics: RunMetrics) -> Iterator[RunWarning]:
    run = metrics.trajectory
    if ticks := dead_ankle_link(run):
        first, end = ticks
        until = "the end" if end >= run.end_tick else f"{end * run.tick_s:.2f} s"
        message = (
            f"link left_ankle-right_ankle lost all frames from {first * run.tick_s:.2f} s to"
            f" {until}, so a degraded leg could not follow the other"
        )
        yield RunWarning(WarningKind.ANKLE_LINK.value, message)


def _elections(metrics: RunMetrics) -> Iterator[RunWarning]:
    for side, leg in metrics.legs.items():
        for warning in _elections(leg):
            yield warning._replace(finding=f"{side} leg: {warning.finding}")
    if (epochs := metrics.epochs) is None:
        return
    if failures := metrics.election_failures:
        failed = metrics.failed_elections
        counts = _failure_counts(epochs, metrics.trajectory.scenario.election)
        total = [f"{failed:,} of {len(epochs.number):,} elections failed: {counts}"] * (failed > 0)
        headline = failures.headline or certain_loss(metrics) or Problem("")
        finding, *causes = filter(None, [headline.finding, *total, *failures.causes])
        advice = clauses(*dict.fromkeys([headline.advice, failures.advice]))
        yield RunWarning(WarningKind.FAILED_ELECTIONS.value, finding, None, tuple(causes), advice)
    disturbed = failures.disturbed if failures else None
    if line := wrong_winner_line(metrics.trajectory, epochs, disturbed):
        yield RunWarning(WarningKind.WRONG_WINNER.value, line)
    if loss := metrics.time_loss:
        message = (
            f"elections from {loss.tick * metrics.trajectory.tick_s:.3f} s on cannot be judged,"
            f" because they are read at the plant's tick and {loss.cause}"
            " (clock.counts_from_boot)"
        )
        advice = "overlap_ms and leaderless_ms stay valid, so require those instead"
        yield RunWarning(WarningKind.UNJUDGED_ELECTIONS.value, message, advice=advice)


def _failure_counts(epochs: Epochs, election: ElectionSettings) -> str:
    """Count the failed elections by cause, each of them once.

    One that has both a wrong number of winners and no agreement counts under the former.
    """
    causes = epochs.failure_causes(election)
    disagreed = causes.pop(WITHOUT_AGREEMENT, None)
    counts = [f"{rows.sum():,} {cause}" for cause, rows in causes.items() if rows.any()]
    if disagreed is not None and (rest := disagreed.sum(where=~reduce(or_, causes.values()))):
        counts.append(f"{rest:,} {'more ' if counts else ''}{WITHOUT_AGREEMENT}")
    return ", ".join(counts)


def overlapping_leases(metrics: RunMetrics) -> Iterator[RunWarning]:
    """Yield a warning if a quorum enabled several boards at once."""
    run = metrics.trajectory
    if not run.scenario.election.active_protocol.has_one_winner_at_most:
        return
    ticks, first = 0, run.end_tick
    for part in run.blocks():
        winners = [(part.enabled[:, leg] > 0).sum(axis=1) for leg in run.scenario.legs]
        rows = np.flatnonzero(np.max(winners, axis=0) > 1)
        ticks, first = ticks + len(rows), int((part.start_tick + rows).min(initial=first))
    if ticks:
        message = f"several boards were enabled in {_ticks(ticks)}, first {_at(run, first)}"
        warning = RunWarning(WarningKind.OVERLAPPING_LEASES.value, f"{message}, despite the quorum")
        if run.scenario.election.timer == "free":
            cause = "free timers that are over one tick apart end a lease too late"
            warning = warning._replace(causes=(cause,), advice=free_timer_remedy(run.scenario))
        yield warning


def _at(run: Trajectory, tick: int) -> str:
    return f"at {tick * run.tick_s:.3f} s, in tick {tick}"


def _ticks(number: int) -> str:
    return f"{number:,} tick{'' if number == 1 else 's'}"


CHECKS: tuple[Callable[[RunMetrics], Iterable[RunWarning]], ...] = (
    _substitution,
    fall_warnings,
    _deaths,
    _silent_boards,
    _silent_links,
    _faults,
    _non_finite_torques,
    _safe_boards,
    _overruns,
    _early_frames,
    _bus,
    _shared_identifiers,
    posture_warnings,
    sway_warnings,
    _chatter,
    _sole,
    _slip,
    _stance,
    _undriven_holders,
    _ankle_link,
    _elections,
    overlapping_leases,
)
OF_WHOLE_RUN = _substitution, fall_warnings, _deaths, _faults
"""The checks of single events, such as a fall. In a time range, they also report an event that
preceded it. The findings of all other checks are marked as covering only the range.
"""
