"""The study that measures the rounds of elections for which `check` can recommend none."""

from collections.abc import Sequence
from math import ceil

from decmesh.prediction.network.election_network import epoch_timing
from decmesh.prediction.network.rounds import has_loss, longest_outage_ticks
from decmesh.prediction.network.trace_rounds import ELECTIONS, replay_obstacle
from decmesh.scenario.timers import free_drift_ppm
from protocol.robot.compact_limits import ROUND_MAX
from protocol.robot.election_protocols import BUILT_IN_PROTOCOLS
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario, lockstep_overrides

FACTORS = 1, 2, 3, 5
"""The multiples of the rounds for lossless links that the study compares with the robot's own."""
MEASURES = "failed_elections,overlap_ms,leaderless_ms"
TRACE_MEASURES = "failed_elections,agreed,rounds_p50,rounds_p99,latency_p50_ms,latency_p99_ms"
"""The figures that `check` gives for a trace that it can replay."""
ROUNDS, PERIOD = "election.rounds", "election.period_s"


def study_cause(scenario: Scenario) -> str | None:
    """Name what the analysis does not model; None if no election fails by chance or by drift."""
    election, drifts = scenario.election, bool(free_drift_ppm(scenario))
    obstacle = _trace_obstacle(scenario)
    can_fail = has_loss(scenario) or election.air is not None or drifts or obstacle
    if not (election.enabled and can_fail):
        return None
    causes = {
        "step boards": scenario.has_step_boards,
        "a custom election rule": election.rule or election.protocol not in BUILT_IN_PROTOCOLS,
        "wireless elections": election.air is not None,
        "a realtime robot": scenario.realtime is not None,
        "elections with threshold_rad": election.params.get("threshold_rad"),
        "free timers that drift apart": drifts,
        f"a trace with {obstacle}": obstacle,
    }
    return next((cause for cause, applies in causes.items() if applies), "these links and timers")


def _trace_obstacle(scenario: Scenario) -> str | None:
    return replay_obstacle(scenario) if LinkTraces(scenario).steps else None


def study_arguments(scenario: Scenario, settings: Sequence[str], lossless: int | None) -> list[str]:
    """Return the options of `decmesh study` for a scenario that was loaded with `settings`.

    The robot accepts each number of rounds in its own mode. The period grows only if even the
    `lossless` rounds leave no choice, because a longer one can destabilise the robot. If the
    period allows, the largest number outlasts the longest outage in each phase of an election.
    """
    election, round_ticks = scenario.election, epoch_timing(scenario).round_ticks
    least = lossless or election.rounds
    most = election.period_ticks // round_ticks - 1
    if _trace_obstacle(scenario):  # `lossless` is for the worst spike on all links at once.
        least = min(least, max(election.rounds, ceil(most / FACTORS[-1])))
    overrides = {each.partition("=")[0].strip(): each for each in settings}
    overrides.pop(ROUNDS, None)
    if most <= least:
        most = 2 * least
        overrides[PERIOD] = f"{PERIOD}={(most + 1) * round_ticks * scenario.run.tick_s:.12g}"
    period_ticks = max(election.period_ticks, (most + 1) * round_ticks)
    if scenario.run.link_frame == "compact":
        most = min(most, ROUND_MAX)
    if scenario.realtime is not None:
        lockstep = lockstep_overrides(scenario.rig.transport)
        overrides |= {each.partition("=")[0]: each for each in lockstep}
    counts = election.rounds, *(factor * least for factor in FACTORS)
    values = sorted({min(count, most) for count in counts})
    if outage_rounds := ceil(longest_outage_ticks(scenario) / round_ticks):
        covering = least + len(election.active_protocol.phases) * outage_rounds
        if values[-1] < covering <= most:
            values.append(covering)
    seeds = ceil(ELECTIONS / max(scenario.run.ticks // period_ticks, 1))
    measures = TRACE_MEASURES if LinkTraces(scenario).steps else MEASURES
    return [
        *(word for each in overrides.values() for word in ("--set", each)),
        *("--vary", f"{ROUNDS}={','.join(map(str, values))}"),
        *("--seeds", str(seeds), "--measure", measures),
    ]
