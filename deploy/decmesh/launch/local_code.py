"""The custom code of a scenario on this host. A deployed plant may lack that of its boards."""

import os

from decmesh.scenario.user_code.inventory import CustomCode
from protocol.robot.scenario import Scenario


def has_all_code(launched: Scenario) -> bool:
    """Return whether this host has the files of all custom code."""
    classes = CustomCode.of(launched).classes
    programs = {each.sha256 for each in classes if each.is_program}  # These have no file.
    sources = (path for sha256, path in launched.rig.sources.items() if sha256 not in programs)
    return all(os.access(path, os.R_OK) for path in (*sources, *launched.rig.firmware.values()))
