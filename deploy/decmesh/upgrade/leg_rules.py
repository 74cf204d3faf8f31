"""The resolved scenario of a run whose plant chose the first leg rules for an earlier board."""

from pathlib import Path

from msgspec.structs import replace

from decmesh.atomic_file import atomic_file
from protocol.robot.scenario import Scenario, canonical, decode


def store_leg_rules(file: Path, recorded: Scenario) -> None:
    """Give a resolved scenario the recorded rules, so that it repeats the run. Raises OSError."""
    if not recorded.has_two_legs or recorded.measures_roll or not file.exists():
        return
    if (launched := decode(file.read_bytes())).measures_roll:
        with atomic_file(file) as output:
            output.write(canonical(replace(launched, leg_rules=recorded.leg_rules)))
