"""The extension of a follow-up, until the robot's motion has settled or has grown.

1. The added time judges only sway and falls. Rare link failures would otherwise accumulate.
2. Only a large growth counts in it. A small one of the first stage stands only for as long as the
   longer stages show it too.
3. After the last stage, a sway that does not rise passes up to its `limit_rad`.
4. A slow robot's last stage is the first in which its sway neither rises nor has grown since the
   previous stage. With elections, a growing sway can pause for a quarter.
5. An error of custom code ends the evidence. The verdict up to that tick stands.
6. A drift without an end makes any robot lean further and further, so it gets no extension.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from math import degrees, inf

from msgspec import structs

from decmesh.metrics.injected.faults import sensor_faults
from decmesh.metrics.injected.rest import first_motion_tick
from decmesh.metrics.judging.follow_up import FollowUp, followed_s
from decmesh.metrics.judging.kinds import RunVerdict, VerdictKind
from decmesh.metrics.judging.verdicts import fall_verdicts, sway_verdicts
from decmesh.metrics.posture.growing_sway import LARGE_RAD
from decmesh.metrics.posture.settling import NOISY_RAD, RISE, SMALL_RAD, Sway, final_sway, is_noisy
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Trajectory
from decmesh.work_count import expect_ticks
from plant_server.session.record import COMPLETE
from protocol.process.streams import one_line

DRIFT_NOTE = (
    "the sway was not followed until it settles, because a sensor drifts without an end; test the"
    " robot without the drift too"
)
REST_NOTE = (
    "the robot never moved, which even an unstable controller allows; start it off balance, or add"
    " sensor noise"
)


def extended(
    found: FollowUp,
    run: Trajectory,
    longer_run: Callable[[int], RunMetrics],
    ends: Sequence[int],
    *,
    is_slow: bool,
) -> FollowUp:
    """Continue the follow-up of a run to each of the `ends` in turn, until its sway is decided."""
    earlier_deg = inf
    for end in ends:
        if (reached := run.end_tick + round(found.simulated_s / run.tick_s)) < end:
            expect_ticks(ends[-1] - reached)
        longer, error = _before_error(longer_run(end))
        found = structs.replace(found, simulated_s=followed_s(run, longer))
        if _has_endless_drift(longer.trajectory):
            return found.noting(DRIFT_NOTE)
        if problems := late_problems(longer):
            return structs.replace(found, problems=problems)
        if found.problems and not any(sway_verdicts(longer)):
            others = (each for each in found.problems if each.kind != VerdictKind.GROWING_SWAY)
            found = structs.replace(found, problems=tuple(others))
        if error:
            return found.noting(f"the follow-up ended before the sway had settled: {error}")
        is_last = end == ends[-1]
        sway = final_sway(longer.trajectory, longer.samples, may_precede=is_last)
        if sway is not None and sway.has_settled:
            is_at_rest = first_motion_tick(longer.trajectory) is None
            return found.noting(REST_NOTE) if is_at_rest else found
        may_grow = sway is None or sway.is_rising or sway.size_deg > RISE * earlier_deg
        if is_last or (is_slow and not may_grow):
            return _at_limit(found, sway, is_early=not is_last)
        earlier_deg = inf if sway is None else sway.size_deg
    return found


def late_problems(longer: RunMetrics) -> tuple[RunVerdict, ...]:
    """Return the fall or the large growth of a run. Noise may swing by `NOISY_RAD` in all."""
    large_rad = NOISY_RAD / 2.0 if is_noisy(longer.trajectory.scenario) else LARGE_RAD
    return tuple(fall_verdicts(longer)) or tuple(sway_verdicts(longer, only_from_rad=large_rad))


def _at_limit(found: FollowUp, sway: Sway | None, *, is_early: bool) -> FollowUp:
    """Apply rules 3 and 4 to a sway that has neither settled nor grown."""
    followed = f"after a follow-up of {found.simulated_s:g} s"
    if sway is None:
        return structs.replace(found, open_sway=f"the robot was still being disturbed {followed}")
    size = f"{sway.size_deg:.3g}° peak to peak"
    if not is_early and sway.keeps_rising:
        fix = "check the gains, or increase run.duration_s to see the outcome"
        line = f"the sway was {size} and still rising {followed}; {fix}"
        return structs.replace(found, open_sway=line)
    limit_deg = degrees(sway.limit_rad)
    if sway.size_deg > limit_deg and not (is_early and sway.is_shrinking):
        fix = "check the gains, or allow growing-sway"
        line = f"the sway had not settled {followed}: {size} is above {limit_deg:g}°; {fix}"
        return structs.replace(found, open_sway=line)
    if is_early:
        return found.noting(
            f"the follow-up ended after {found.simulated_s:g} s, because emulated chips and"
            f" external programs are slow; the sway of {size} did not grow, but had not settled"
        )
    if sway.size_deg <= degrees(SMALL_RAD):
        return found
    cause = "a stimulus drives it" if sway.is_driven else "it has noise, quantisation or friction"
    return found.noting(f"the robot keeps swaying by {size}, which passes because {cause}")


def _before_error(longer: RunMetrics) -> tuple[RunMetrics, str | None]:
    """Cut a run before the first failure of a board's code, and describe that failure."""
    run = longer.trajectory
    errors = [(tick, joint, text) for joint, tick, _, text in run.lost.faults]
    errors += [(tick, joint, "its process ended or hung") for joint, tick, _ in run.lost.deaths]
    errors += [(tick, joint, "a non-finite torque") for joint, tick, _ in longer.degraded]
    if not errors:
        return longer, None
    tick, joint, text = min(errors)
    events = [entry for entry in run.events if entry[0] < tick]
    before = replace(run.rows(slice(0, tick)), events=events, ending=COMPLETE)
    cause = one_line("".join(text.splitlines()[:1]))
    return RunMetrics(before), f"{joint} failed at {tick * run.tick_s:.3f} s, with {cause}"


def _has_endless_drift(run: Trajectory) -> bool:
    return any(
        each.mode == "drift" and each.end_tick >= run.end_tick for each in sensor_faults(run)
    )
