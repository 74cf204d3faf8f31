"""The parameters of one protocol, in a study that compares it with the built-in ones.

`election.params` belongs to the whole scenario, but a built-in protocol rejects the keys that it
does not know. At a point that selects one, those keys are left out.
"""

import json
from collections.abc import Sequence
from copy import deepcopy
from inspect import signature
from typing import Any, NamedTuple

from decmesh.scenario.settings import apply_setting, in_applicable_order
from decmesh.studies.study.design import Point
from module_agent.custom.program import COMMAND, FOLDER
from module_agent.firmware.election.protocols import PROTOCOLS
from protocol.robot.scenario import ScenarioError

PROTOCOL_KEYS = "election", "election.protocol"


class DroppedParameters(NamedTuple):
    """The settings that remove another protocol's parameters, and the note on them."""

    settings: Sequence[str] = ()
    notes: Sequence[str] = ()


def dropped_parameters(
    tree: dict[str, Any], point: Point, settings: Sequence[str]
) -> DroppedParameters:
    """Return the change at a point. `settings` turn the written `tree` into that of its run."""
    if point.keys().isdisjoint(PROTOCOL_KEYS):
        return DroppedParameters()
    tree = deepcopy(tree)
    try:
        for setting in in_applicable_order(settings):
            list(apply_setting(tree, setting))
    except ScenarioError:  # Loading the run reports it.
        return DroppedParameters()
    election = tree.get("election")
    table = election if isinstance(election, dict) else {}
    name, params = str(table.get("protocol")), table.get("params")
    if name not in PROTOCOLS or table.get("rule") or not isinstance(params, dict):
        return DroppedParameters()
    _config, *known = signature(PROTOCOLS[name]).parameters
    if not (dropped := [key for key in params if key not in known]):
        return DroppedParameters()
    kept = (
        f"election.params.{key}={json.dumps(params[key], default=str)}"
        for key in known
        if key in params
    )
    # Reading a file gives each command a folder, which the user has not written.
    named = (key for key in dropped if key != FOLDER or COMMAND not in dropped)
    keys = ", ".join(f"election.params.{key}" for key in named)
    note = f"{name} runs without {keys}, which it does not take"
    return DroppedParameters(("election.params={}", *kept), (note,))
