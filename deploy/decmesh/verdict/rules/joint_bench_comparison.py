"""The runs that only compare control laws with their baselines on a bench. They are not repeated.

A run is such a comparison if it requires only limits like `hip.mismatch_nm <= 0.01`, allows all the
warnings in `OF_BASELINE`, and has a body that cannot fall. A second run could add nothing:

1. The mismatch is measured in the run itself, so a follow-up does not change it.
2. The warnings about the body and the elections are allowed, including `late-fault`. Only a fall
   cannot be allowed. Each compared joint must therefore have a passive spring, and each other joint
   must be jammed at the end of the run.
3. The check that custom code is deterministic would give only a note. Both laws get the same
   inputs, so a law that is not deterministic shows a mismatch anyway.
"""

from collections.abc import Collection

import numpy as np

from decmesh.metrics.injected.motor_faults import has_fault
from decmesh.metrics.measures.mismatch import MISMATCH
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.joint_terms import is_joint_measure, parse_joint_measure
from decmesh.scenario.requirements import required_measures
from decmesh.verdict.records.allow_lists import OF_BASELINE


def is_joint_bench_comparison(run: Trajectory, allow: Collection[str]) -> bool:
    """Return whether a run requires only mismatches, of a body that cannot fall later."""
    if not (run.ticks and all(kind in allow for kind in OF_BASELINE)):
        return False
    names = required_measures(run.scenario)
    if not (names and all(map(_is_mismatch, names))):
        return False
    compared = {parse_joint_measure(name).joint for name in names}
    last_row = np.array([run.ticks - 1])
    return all(
        board.passive.stiffness_nm_rad > 0.0
        if joint in compared
        else has_fault(run, index, last_row, "jammed").all()
        for index, (joint, board) in enumerate(zip(run.joints, run.scenario.boards, strict=True))
    )


def _is_mismatch(name: str) -> bool:
    return is_joint_measure(name) and parse_joint_measure(name).quantity == MISMATCH
