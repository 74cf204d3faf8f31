"""The extension of a follow-up, until the robot's motion has settled or has grown.

The follow-up grows in stages of 20, 40, 80, 160 and 320 s. `posture.settling` defines the sway.

1. The added time judges only sway, falls and a final stretch without a leader. If it judged links
   too, a failure that occurs once in 5 minutes would fail most runs that need the last stage.
2. Only a large growth counts in the added time: to at least 2°, and 4 times an earlier peak. A
   small growth in the first stage fails the run only if the longer stages show it too.
3. After the last stage, a sway that does not rise passes up to its `limit_rad`. A level sway of 3°
   passes with noisy sensors, whose limit is 6°, and is inconclusive with ideal ones (2°).
4. Emulated chips and external programs are *slow*. They stop at the first stage whose sway neither
   rises within it, nor exceeds that of the previous stage by more than 5 %. Both are needed,
   because with elections a growing sway can pause for a quarter of a stage. A plain run of JSON
   programs stops there only if it passes, so it never fails where a gate would pass.
5. An error of custom code ends the evidence. If a law crashes after 100 s, for example, the ticks
   before the crash decide, and a note names it.
6. A sensor drift without an end makes any robot lean further and further, so it gets no extension.
7. A custom control law can move on purpose, for example into a bow of 10°, which looks like a
   growth. That growth is withdrawn if a later stage shows that the robot has come to rest in a
   posture that it keeps, or that the law drives the sway. A slow robot gets one more stage for it.
8. A level sway of such a law passes at any size if the law drives it (`driven_motion`).
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from math import degrees, inf

from msgspec import structs

from decmesh.metrics.injected.faults import sensor_faults
from decmesh.metrics.injected.rest import first_motion_tick
from decmesh.metrics.posture.growing_sway import LARGE_RAD
from decmesh.metrics.posture.settling import NOISY_RAD, RISE, SMALL_RAD, Sway, final_sway, is_noisy
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.messages.remedies import LONGER_RUN
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.kinds import RunWarning, WarningKind
from decmesh.verdict.repeats.driven_motion import is_driven
from decmesh.verdict.rules.detection import fall_warnings, posture_warnings, sway_warnings
from decmesh.verdict.rules.late_elections import with_final_stretches
from decmesh.verdict.rules.open_faults import followed_s
from decmesh.work_count import expect_ticks
from module_agent.assembly import CustomParts
from plant_server.session.record import COMPLETE
from protocol.process.streams import one_line

DRIFT_NOTE = (
    "the sway was not followed until it settles, because a sensor still drifts at the end of the"
    " follow-up; test the robot without the drift too"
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
    may_pass_early: bool = False,
    custom: CustomParts | None = None,
) -> FollowUp:
    """Continue the follow-up of a run to each of the `ends` in turn, until its sway is decided.

    `custom` builds the code of further repeats; None if the run cannot be repeated.
    """
    extension = _Extension(found, is_slow=is_slow, may_pass_early=may_pass_early, custom=custom)
    for end in ends:
        if (reached := run.end_tick + round(extension.found.simulated_s / run.tick_s)) < end:
            expect_ticks(ends[-1] - reached)
        longer, error = _before_error(longer_run(end))
        extension.found = structs.replace(extension.found, simulated_s=followed_s(run, longer))
        extension.found = with_final_stretches(extension.found, longer)
        if (result := extension.decide(longer, error, is_last=end == ends[-1])) is not None:
            return result
    return extension.found


@dataclass
class _Extension:
    """The evidence of the stages so far."""

    found: FollowUp
    is_slow: bool
    may_pass_early: bool
    custom: CustomParts | None
    earlier_deg: float = inf
    """The size of the previous stage's sway."""
    growth: RunWarning | None = None
    """The large growth that a later stage may withdraw (rule 7). It stays in `found` until then."""

    def decide(self, longer: RunMetrics, error: str | None, *, is_last: bool) -> FollowUp | None:
        """Return the result after a stage; None if it needs the next one."""
        if _has_endless_drift(longer.trajectory):
            return self.found.noting(DRIFT_NOTE)
        if problems := late_problems(longer):
            self.found = structs.replace(self.found, problems=problems)
            if error or not _may_be_planned(longer):
                return self.found
            if self.growth is None:
                self.growth = problems[0]
                return None
        if self.found.problems and not any(sway_warnings(longer)):
            self.found = _without_growth(self.found)
        if error:
            return self.found.noting(f"the follow-up ended before the sway had settled: {error}")
        sway = final_sway(longer.trajectory, longer.samples, may_precede=is_last)
        return self._by_sway(longer, sway, is_last=is_last)

    def _by_sway(self, longer: RunMetrics, sway: Sway | None, *, is_last: bool) -> FollowUp | None:
        found, growth = self.found, self.growth
        has_stopped = growth is None or (sway is not None and not sway.creeps)
        if sway is not None and sway.has_settled and has_stopped:
            is_at_rest = first_motion_tick(longer.trajectory) is None
            return _planned(found.noting(REST_NOTE) if is_at_rest else found, growth)
        may_grow = sway is None or sway.is_rising or sway.size_deg > RISE * self.earlier_deg
        self.earlier_deg = inf if sway is None else sway.size_deg
        judged = _at_limit(found, sway, is_early=not is_last, is_slow=self.is_slow)
        if not (is_last or (self.is_slow and (growth or not may_grow))):
            passes = not (may_grow or growth or judged.open_sway or any(sway_warnings(longer)))
            return judged if self.may_pass_early and passes else None
        if not judged.open_sway:
            is_calm = has_stopped and (is_last or not may_grow)
            return _planned(judged, growth) if is_calm else found
        if note := _driven_note(longer, sway, self.custom):
            return _without_growth(found).noting(note)
        return found if growth else judged


def _may_be_planned(longer: RunMetrics) -> bool:
    """Return whether a growth can be a movement of a custom law, which keeps the posture."""
    has_law = CustomCode.of(longer.trajectory.scenario).has_control_law
    return has_law and not any(chain(fall_warnings(longer), posture_warnings(longer)))


def _planned(found: FollowUp, growth: RunWarning | None) -> FollowUp:
    """Withdraw the growth of a robot that has stopped, if there was one (rule 7)."""
    if growth is None:
        return found
    return _without_growth(found).noting(
        f"{growth.message}, which passes as a movement of the custom code, because the robot"
        " then came to rest"
    )


def _without_growth(found: FollowUp) -> FollowUp:
    others = (each for each in found.problems if each.kind != WarningKind.GROWING_SWAY)
    return structs.replace(found, problems=tuple(others))


def _driven_note(longer: RunMetrics, sway: Sway | None, custom: CustomParts | None) -> str | None:
    """Describe a level sway that a custom law drives; None for any other (rule 8)."""
    has_law = CustomCode.of(longer.trajectory.scenario).has_control_law
    if custom is None or sway is None or not has_law:
        return None
    if sway._replace(is_driven=True).keeps_rising or not is_driven(longer, sway, custom):
        return None
    return (
        f"the robot keeps swaying by {sway.size_deg:.3g}° peak to peak, which passes because the"
        " custom code drives it: two perturbed repeats converged to the same motion"
    )


def late_problems(longer: RunMetrics) -> tuple[RunWarning, ...]:
    """Return the fall or the large growth of a run. Noise may swing by `NOISY_RAD` in all."""
    large_rad = NOISY_RAD / 2.0 if is_noisy(longer.trajectory.scenario) else LARGE_RAD
    return tuple(fall_warnings(longer)) or tuple(sway_warnings(longer, only_from_rad=large_rad))


def _at_limit(
    found: FollowUp, sway: Sway | None, *, is_early: bool, is_slow: bool = True
) -> FollowUp:
    """Apply rules 3 and 4 to a sway that has neither settled nor grown."""
    followed = f"after a follow-up of {found.simulated_s:g} s"
    if sway is None:
        return structs.replace(found, open_sway=f"the robot was still being disturbed {followed}")
    size = f"{sway.size_deg:.3g}° peak to peak"
    if not is_early and sway.keeps_rising:
        fix = f"check the gains, or {LONGER_RUN} to see the outcome"
        line = f"the sway was {size} and still rising {followed}; {fix}"
        return structs.replace(found, open_sway=line)
    limit_deg = degrees(sway.limit_rad)
    if sway.size_deg > limit_deg and not (is_early and sway.is_shrinking):
        fix = "check the gains, or allow growing-sway"
        line = f"the sway had not settled {followed}: {size} is above {limit_deg:g}°; {fix}"
        return structs.replace(found, open_sway=line)
    if is_early:
        slow = "emulated chips and external programs" if is_slow else "JSON programs"
        fix = "" if is_slow else "; --strict or a requirement follows it until it does"
        return structs.replace(found, ended_early=True).noting(
            f"the follow-up ended after {found.simulated_s:g} s, because {slow} are slow;"
            f" the sway of {size} did not grow, but had not settled{fix}"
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
