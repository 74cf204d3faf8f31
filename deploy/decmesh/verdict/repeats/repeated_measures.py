"""The formulas of the measures that need a second simulation.

`measures.table` defines these measures, but simulates nothing. `RunAnalysis.measure` uses the
formulas below instead, so a run is repeated only if one of them is read.
"""

from functools import lru_cache

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.measures.record import Formula, Outcome
from decmesh.metrics.measures.table import NEEDS_REPEAT, bytes_per_election, rms_of_largest_deg
from decmesh.metrics.posture.indices import samples
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.reading import collect
from decmesh.recording.repeats import repeated_spool, simulated_again
from decmesh.recording.source import RecordSource
from decmesh.tabular.columns import Floats
from decmesh.verdict.repeats.calm_repeat import calm_s
from protocol.robot.scenario import canonical, decode


def _astray_deg(run: RunMetrics) -> float:
    """Compare a run with its fault-free counterpart, for as long as both last."""
    scenario = run.trajectory.scenario
    # A scenario does not identify the modules and data that its custom code reads.
    simulate = _orientations_rad.__wrapped__ if scenario.rig.sources else _orientations_rad
    baseline_rad = simulate(canonical(without_faults(scenario)))
    actual_rad = run.samples.orientations_rad
    common = min(len(baseline_rad), len(actual_rad))
    return rms_of_largest_deg(actual_rad[:common] - baseline_rad[:common])


@lru_cache(maxsize=64)
def _orientations_rad(written: bytes) -> Floats:
    return samples(simulated_again(decode(written))).orientations_rad


def _bytes_per_election(run: RunMetrics) -> Outcome:
    """Repeat the run only if it has not kept the sizes of its frames."""
    if (own := bytes_per_election(run)) is not NEEDS_REPEAT:
        return own
    scenario = (run.whole or run).trajectory.scenario
    repeat = RunMetrics(collect(RecordSource(repeated_spool(scenario))))
    return bytes_per_election(run, [*repeat.legs.values()][run.leg_index] if run.whole else repeat)


REPEATED_FORMULAS: dict[str, Formula] = {
    "astray_deg": _astray_deg,
    "bytes_per_election": _bytes_per_election,
    "calm_s": calm_s,
}
