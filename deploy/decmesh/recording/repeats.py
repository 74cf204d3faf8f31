"""In-process repeats of a run that may be a stored one, and so may follow earlier rules.

A new run uses `Simulation` or `simulated`, which reject a scenario with earlier rules.
"""

from decmesh.launch.twin import BoardFactory, Twin
from decmesh.recording.trajectory import Simulation, Trajectory
from decmesh.upgrade.earlier_rules import board_factory
from module_agent.assembly import SANDBOXED, CustomParts, build_board
from module_agent.firmware.firmware import Firmware
from plant_server.spool.spool import Spool
from protocol.robot.scenario import Scenario


def stored_factory(scenario: Scenario) -> BoardFactory[Firmware]:
    """Return the factory of boards that follow the scenario's rules."""
    failsafe = scenario.failsafe
    return board_factory(scenario, failsafe.rules) if failsafe.is_earlier else build_board


def repeat_simulation(
    scenario: Scenario, custom: CustomParts = SANDBOXED, *, counts_traffic: bool = True
) -> Simulation:
    """Return a `Simulation` that follows the scenario's rules."""
    return Simulation(scenario, custom, stored_factory(scenario), counts_traffic=counts_traffic)


def simulated_again(scenario: Scenario, custom: CustomParts = SANDBOXED) -> Trajectory:
    """Run a scenario by its rules and return its trajectory."""
    return repeat_simulation(scenario, custom).finish()


def repeated_spool(scenario: Scenario) -> Spool:
    """Run a scenario by its rules and keep its records, which is far slower than `simulated`."""
    twin = Twin(scenario, stored_factory(scenario))
    records = [*twin.run()]
    outcome = twin.lockstep.plant.outcome(0.0)
    return Spool(scenario, {}, records, [None] * len(records), [], outcome, complete=True)
