"""Files that are made from the code as a whole: vectors of the specification, tables in C."""

import json
from collections.abc import Callable
from functools import partial
from pathlib import Path

from decmesh.conformance import script_builders
from decmesh.conformance.clauses import CLAUSES
from decmesh.conformance.script import to_json
from decmesh.conformance.script_builders import Recipe, ScriptedRobot
from decmesh.scenario.load import load
from deploy.codegen.c_tables import crc_table, wire_tables
from protocol.robot.scenario import meaning

VECTORS, DIGEST = Path("protocol", "vectors"), "digest.json"
ANKLE, KNEE = "ankle", "knee"
"""One neighbour is enough for most; two show who is told what."""
SHOWN = {
    "enrolment": (script_builders.overtaken, ANKLE),
    "election": (script_builders.elections, KNEE),
    "election-under-loss": (script_builders.elections_under_loss, ANKLE),
    "keep-last": (script_builders.keep_last, ANKLE),
    "gaps": (script_builders.gaps, ANKLE),
    "memory": (script_builders.memory, ANKLE),
    "torque": (script_builders.calm, ANKLE),
    "reference-command": (script_builders.reference, ANKLE),
    "link-command": (script_builders.cut, ANKLE),
    "own-link": (script_builders.own_link, ANKLE),
    "sensors": (script_builders.bad_sensors, ANKLE),
    "refusals": (script_builders.refusals, ANKLE),
    "said-again": (script_builders.said_again, ANKLE),
    "missing-frame": (script_builders.missing_frame, KNEE),
    "given-up": (script_builders.given_up, ANKLE),
    "hot-plug": (script_builders.hot_plug, ANKLE),
    "successor": (script_builders.successor, KNEE),
    "loss": (script_builders.loss, ANKLE),
    "bursts": (script_builders.bursts, ANKLE),
    "late-frames": (script_builders.late_frames, ANKLE),
}
"""What each file is made by, and for which joint."""


def files() -> dict[Path, Callable[[], str]]:
    """Give what stands in each file, by its path from the top of the checkout."""
    vectors = {VECTORS / f"{name}.json": partial(_vector, *shown) for name, shown in SHOWN.items()}
    sources = Path("module_agent", "c")
    tables = {sources / "wire_tables.h": wire_tables, sources / "crc_table.h": crc_table}
    return {**tables, VECTORS / DIGEST: _digest, **vectors}


def _digest() -> str:
    """Give a scenario as it is digested."""
    scenario = load("paper")
    example = {"digested": meaning(scenario).decode(), "sha256": scenario.digest.hex()}
    return json.dumps(example, indent=1) + "\n"


def _vector(recipe: Recipe, joint: str) -> str:
    """Give a script as JSON, each step on a line of its own."""
    script = recipe(ScriptedRobot("paper", (), joint))
    assert script is not None, "a board with another above it can show everything"
    about = [clause for clause in CLAUSES if clause.recipe is recipe]
    whole = {"shows": {clause.rule: clause.section for clause in about}, **to_json(script)}
    steps = ",\n  ".join(json.dumps(step) for step in whole.pop("steps"))
    head = json.dumps(whole)
    return f'{head[:-1]}, "steps": [\n  {steps}\n]}}\n'
