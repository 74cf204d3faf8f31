"""Requirements on elections, if a fault begins too late for any election of the run to see it.

The run's own value is then no evidence, so a test also requires the value of the longer run.
"""

from decmesh.metrics.judging.follow_up import FollowUp
from decmesh.metrics.judging.requirement_result import RequirementResult
from decmesh.metrics.judging.requirements import judged, required_value
from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.values import measure
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.epochs import epoch_numbers
from decmesh.scenario.requirements import parse_requirement


def election_values(own: RunMetrics, longer: RunMetrics) -> dict[str, float | None]:
    """Return the longer run's required measures of elections; none without such a late fault."""
    scenario = own.trajectory.scenario
    required = (parse_requirement(text).measure for text in scenario.requirements)
    names = [name for name in required if measure_of(name).rates_elections]
    last_start_tick = (epoch_numbers(own.trajectory).stop - 1) * scenario.election.period_ticks
    if all(fault.requested.first_tick <= last_start_tick for fault in own.fault_log.faults):
        return {}
    return {name: _value(longer, name) for name in names}


def _value(longer: RunMetrics, name: str) -> float | None:
    """Count a time to leader only up to the end, because loss can fail the last election."""
    return measure(longer, name) if measure_of(name).awaits_leader else required_value(longer, name)


def with_late_elections(result: RequirementResult, follow_up: FollowUp) -> RequirementResult:
    """Replace a result that is met by that of the longer run, if that one is violated."""
    values = follow_up.election_values or {}
    if not result.met or result.measure not in values:
        return result
    later = judged(parse_requirement(result.requirement), values[result.measure])
    note = "this includes the follow-up, since a fault began after the run's last election"
    return result if later.met else later._replace(message=f"{later.message}; {note}")
