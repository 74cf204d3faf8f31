"""The template that `decmesh firmware` writes, and its scenario for the user's robot."""

from copy import deepcopy
from pathlib import Path
from typing import Any, NamedTuple

import typer

SOURCE = "board.c"
BUS = {"kind": "can-fd", "ready_ms": 0.2}
"""The frames of six boards then arrive within a tick of 1 ms."""


class Template(NamedTuple):
    """A key of `TEMPLATES`, and the text of the scenario that replaces its own."""

    name: str
    scenario_text: str | None = None

    def write(self, folder: Path) -> None:
        """Fill a new or empty folder. Raises OSError."""
        from decmesh.cli.firmware_scenario import SCENARIO_FILE
        from module_agent.step.templates import write_template

        write_template(self.name, folder)
        if self.scenario_text is not None:
            (folder / SCENARIO_FILE).write_text(self.scenario_text, encoding="utf-8")


def choose_template(
    name: str | None, legs: int | None, robot: str | None, folder: Path | None
) -> Template | None:
    """Return the template that the options select, if any. Raises `ScenarioError`."""
    from module_agent.step.templates import TEMPLATES, TWO_LEGS

    names = [key for key in TEMPLATES if key != TWO_LEGS]
    if name not in (None, *names):
        message = f"unknown template {name!r}; choose from {', '.join(names)}"
        raise typer.BadParameter(message, param_hint="--template")
    if name is None and legs is None:
        return None
    if name is None or (name != "minimal" and (robot is not None or legs not in (None, 1))):
        hint = "--scenario" if name and robot else "--legs"
        problem = f"cannot be combined with --template {name}" if name else "needs a template"
        raise typer.BadParameter(f"{problem}; use --template minimal", param_hint=hint)
    if robot is not None:
        return _for_robot(robot, legs, folder or Path())
    return Template(name if legs in (None, 1) else TWO_LEGS)


def _for_robot(robot: str, legs: int | None, folder: Path) -> Template:
    """Return the minimal template with a copy of a scenario, whose boards all run its source."""
    from decmesh.scenario.load import resolved
    from decmesh.scenario.reading import read_scenario
    from decmesh.scenario.writing import scenario_text
    from module_agent.step.build import SUPPORT
    from module_agent.step.templates import TEMPLATES, TWO_LEGS

    written = read_scenario(robot)
    tree = deepcopy(written.tree)
    settings = [] if legs is None else [f"body.legs={legs}"]
    if not resolved(written, settings, lambda _source: False).has_two_legs:
        message = f"{robot} has one leg, but with --template it needs two; add --legs 2"
        raise typer.BadParameter(message, param_hint="--scenario")
    tree["body"] = tree.get("body", {}) | {"legs": 2}
    tree.setdefault("bus", dict(BUS))
    tree.pop("failsafe", None)  # It configures the built-in firmware.
    source = str(SUPPORT / TEMPLATES[TWO_LEGS][0])
    resolved(written._replace(tree=_with_source(tree, source)), (), lambda _source: False)
    return Template(TWO_LEGS, scenario_text(_with_source(tree, SOURCE), None, folder))


def _with_source(tree: dict[str, Any], source: str) -> dict[str, Any]:
    return deepcopy(tree | {"board": [board | {"source": source} for board in tree["board"]]})
