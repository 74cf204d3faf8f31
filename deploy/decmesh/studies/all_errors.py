"""Loading of all scenarios of a study, so that the user sees their errors together."""

from collections.abc import Callable, Iterable

from decmesh.scenario.problems import Problem, Problems, distinct_lines, problems_of
from protocol.robot.scenario import ScenarioError


def load_all[Item, Loaded](load: Callable[[Item], Loaded], items: Iterable[Item]) -> list[Loaded]:
    """Load each item. Raises one `ScenarioError` with the distinct lines of all errors."""
    loaded, errors = [], list[Problem]()
    for item in items:
        try:
            loaded.append(load(item))
        except ScenarioError as error:
            errors += problems_of(error)
    if errors:
        raise ScenarioError(Problems.of(distinct_lines(errors)))
    return loaded
