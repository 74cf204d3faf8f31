"""The time to leader of epochs that were still without one when a run ended.

A requirement ranks these as infinite. Under lasting loss, some of many runs always end just after
a failed election, so no claim about loss could hold. A longer run gives the actual times.
"""

from collections import Counter
from math import ceil, inf

import numpy as np

from decmesh.metrics.judging.follow_up import FOLLOW_UP_S
from decmesh.metrics.judging.requirement_result import RequirementResult
from decmesh.metrics.judging.requirements import RANKED, judged
from decmesh.metrics.measures import legs_of, measure
from decmesh.metrics.network.consensus_summary import counted_percentiles
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.lengthening import lengthened
from decmesh.scenario.requirements import parse_requirement
from plant_server.session.record import COMPLETE


def with_open_epochs_decided(run: RunMetrics, result: RequirementResult) -> RequirementResult:
    """Judge a requirement again if only the end of the run made its time to leader infinite."""
    if result.met or not result.infinite or run.ending != COMPLETE:
        return result
    requirement, scenario = parse_requirement(result.requirement), run.trajectory.scenario
    legs, planar = legs_of(run, result.measure)
    family, rank = RANKED[planar]
    if family != "leader" or not requirement.is_met_by(measure(run, result.measure)):
        return result
    wait_ticks = ceil(min(result.limit / 1e3, FOLLOW_UP_S) / scenario.run.tick_s)
    ticks = scenario.run.ticks + max(wait_ticks, 0) + scenario.election.period_ticks
    longer = RunMetrics(simulated(lengthened(scenario, ticks)))
    pairs = zip(legs or [run], legs_of(longer, result.measure)[0] or [longer], strict=True)
    return judged(requirement, max(_time_ms(own, continued, rank) for own, continued in pairs))


def _time_ms(own: RunMetrics, longer: RunMetrics, rank: str) -> float:
    """Return a percentile over the run's own epochs, as the longer run decides them."""
    assert own.time_to_leader is not None
    assert longer.time_to_leader is not None
    times_ms = np.where(longer.time_to_leader.lower_bound, inf, longer.time_to_leader.time_ms)
    percentiles = counted_percentiles(Counter(times_ms[: len(own.time_to_leader.epoch)].tolist()))
    return percentiles[rank] if percentiles else inf
