"""Loading of all scenarios of a study, so that the user sees their errors together."""

from collections.abc import Callable, Iterable

from protocol.robot.scenario import ScenarioError


def load_all[Item, Loaded](load: Callable[[Item], Loaded], items: Iterable[Item]) -> list[Loaded]:
    """Load each item. Raises one `ScenarioError` with the distinct lines of all errors."""
    loaded, errors = [], dict[str, None]()
    for item in items:
        try:
            loaded.append(load(item))
        except ScenarioError as error:
            errors |= dict.fromkeys(str(error).splitlines())
    if errors:
        raise ScenarioError("\n".join(errors))
    return loaded
