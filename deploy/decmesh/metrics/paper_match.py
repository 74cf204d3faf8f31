"""Whether a run is the paper's experiment: only then do the paper's numbers say anything of it."""

import hashlib

from msgspec import structs

from decmesh.recording.trajectory import Trajectory
from plant_server.session.record import COMPLETE
from protocol.robot.events import Admission, Plug, Ready, Sides
from protocol.robot.scenario import Scenario, meaning

PAPERS_SHA256 = {
    "paper": "8a1776d313c33bcc98b0ae7e2b5311eff96bb8fd300b66b12d89384ef852f6c8",
    "paper-b": "4dec35eaa80c0f1fb51d1a0a2fb3207d613d71ba400f27c11b6310f908536e86",
}
"""Of what each of these scenarios means, as `experiment_sha256` has it; a test keeps it. Both are
readings of the paper's one experiment."""
UNDISTURBED = (Admission, Plug, Ready, Sides)
"""What happens in a run that nobody meddles with: boards come."""


def experiment_sha256(scenario: Scenario) -> str:
    """Digest of an experiment: not of its name, nor its seed, its pace, and who is elected."""
    experiment = structs.replace(
        scenario,
        name="",
        description="",
        run=structs.replace(scenario.run, seed=0, pace=None),
        election=structs.replace(scenario.election, enabled=True),
    )
    return hashlib.sha256(meaning(experiment)).hexdigest()


def is_papers(trajectory: Trajectory) -> bool:
    """Whether a run is the whole of the paper's experiment, with either controller."""
    whole = trajectory.ending == COMPLETE and trajectory.ticks == trajectory.scenario.run.ticks
    undisturbed = all(isinstance(event, UNDISTURBED) for _tick, event in trajectory.events)
    return (
        whole and undisturbed and experiment_sha256(trajectory.scenario) in PAPERS_SHA256.values()
    )
