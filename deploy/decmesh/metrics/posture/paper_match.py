"""Recognition of the paper's experiment, the only run to which its published values apply."""

import hashlib

from msgspec import structs

from decmesh.recording.trajectory import Trajectory
from plant_server.session.record import COMPLETE
from protocol.robot.events import Admission, Plug, Ready, Sides
from protocol.robot.scenario import ConflictError, Scenario, digest_input

PAPERS_SHA256 = {
    "paper": "8a1776d313c33bcc98b0ae7e2b5311eff96bb8fd300b66b12d89384ef852f6c8",
    "paper-b": "4dec35eaa80c0f1fb51d1a0a2fb3207d613d71ba400f27c11b6310f908536e86",
}
"""The `experiment_sha256` of each scenario that interprets the paper's experiment. A test keeps the
values current.
"""
START_UP_EVENTS = (Admission, Plug, Ready, Sides)
"""The only events of a run without intervention: boards starting up and joining."""


def experiment_sha256(scenario: Scenario) -> str:
    """Hash a scenario, ignoring its name, description, seed, pace and whether it has elections."""
    experiment = structs.replace(
        scenario,
        name="",
        description="",
        run=structs.replace(scenario.run, seed=0, pace=None),
        election=structs.replace(scenario.election, enabled=True),
    )
    return hashlib.sha256(digest_input(experiment)).hexdigest()


def is_paper_experiment(trajectory: Trajectory) -> bool:
    """Return whether a run is the paper's complete experiment, with either controller."""
    complete = trajectory.ending == COMPLETE and trajectory.ticks == trajectory.scenario.run.ticks
    only_start_up = all(isinstance(event, START_UP_EVENTS) for _tick, event in trajectory.events)
    if not (complete and only_start_up):
        return False
    try:
        return experiment_sha256(trajectory.scenario) in PAPERS_SHA256.values()
    except ConflictError:  # Its elections are disabled, and could not be enabled.
        return False
