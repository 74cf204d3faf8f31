"""The change to the first rules for two legs, for boards that cannot decode the trunk's roll.

Later boards need no notice: they send the roll only after an observation has contained one.
"""

from msgspec.structs import replace

from plant_server.process.board_processes import BoardProcesses
from plant_server.session.config import plant_config
from protocol.robot.leg_rules import FIRST_LEG_RULES
from protocol.robot.scenario import Scenario


def use_first_leg_rules(boards: BoardProcesses, scenario: Scenario, joints: list[str]) -> None:
    """Run and record the first rules, because of the boards of `joints`. Raises `OSError`."""
    earlier = replace(scenario, leg_rules=FIRST_LEG_RULES)
    boards.driver.plant.change_leg_rules(plant_config(earlier))
    if boards.recorder is not None:
        boards.recorder.restart(earlier)
    boards.console.write(
        "plant: body.rules: using version 1, without sideways balance, because a board lacks the"
        f" feature roll ({', '.join(joints)}); set body.rules to 1 or 2 to choose"
    )
