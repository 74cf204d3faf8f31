"""The state of free feet as a column of a trajectory: `foot` with one leg, `stance` with two."""

from collections.abc import Sequence

from plant_server.body.foot_state import FootState
from plant_server.body.stance import STANCE_COLUMNS
from plant_server.session.record import Outcome, TickRecord
from protocol.robot.scenario import Scenario


def feet_columns(scenario: Scenario) -> dict[str, int]:
    """Return the name and the width of a scenario's column; nothing if its foot is fixed."""
    if scenario.has_two_legs:
        return {"stance": STANCE_COLUMNS}
    return {"foot": len(FootState._fields)} if scenario.run.free_foot else {}


def rows_of(states: Sequence[TickRecord | Outcome], name: str) -> list[tuple[float, ...]]:
    """Return the numbers of one field, which each of the records has."""
    values = [getattr(state, name) for state in states]
    return [stance.row for stance in values] if name == "stance" else values
