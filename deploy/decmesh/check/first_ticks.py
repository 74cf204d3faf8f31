"""The start of step boards, with which `check` finds firmware that faults at once."""

from functools import partial

from decmesh.isolation.scratch_folder import has_updated_input
from decmesh.launch.emulation import first_tick_faults
from decmesh.verdict.repeats.custom_repeat import call_again, with_note_printed
from protocol.robot.scenario import Scenario, ScenarioError


def check_first_ticks(scenario: Scenario) -> None:
    """Raise `ScenarioError` if a step board faults in the warm-up or in tick 0."""
    if not scenario.has_step_boards:
        return

    def counts(faults: object) -> bool:
        return not faults or has_updated_input()

    start = partial(first_tick_faults, scenario)
    if faults := with_note_printed(*call_again(start, scenario, counts=counts)):
        raise ScenarioError("\n".join(faults))
