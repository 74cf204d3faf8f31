"""A scenario with its claims and allowed warnings, validated before anything runs."""

from collections.abc import Mapping
from copy import deepcopy
from typing import Any

from decmesh.launch.emulation import check_emulation, reject_serial_chips
from decmesh.metrics.judging.kinds import VerdictKind
from decmesh.metrics.judging.requirements import check_in_process, check_requirements
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.settings import hint
from decmesh.scenario.specification import allowed_in, claims_in, without_claims
from decmesh.tolerance.claims import Claim, ClaimError, parse_claim
from decmesh.tolerance.options import StressOptions
from decmesh.tolerance.stress_test import StressTest
from protocol.process.scenario_loader import is_resolved
from protocol.robot.scenario import Scenario, ScenarioError, lockstep_overrides

ALTERNATIVE = "or use decmesh run --strict"


class Specification:
    """One scenario of a test."""

    def __init__(self, name: str, source: WrittenScenario, *, is_edited: bool) -> None:
        """Unless the tables are edited, `name` loads them. Raises `ScenarioError`."""
        self.name, self.is_edited = name, is_edited
        self.scenario = resolved(source._replace(tree=deepcopy(source.tree)))
        self.file = source.path if source.path.is_file() else None
        self.tables = without_claims(source.tree)
        self.claims, self.allow = parse_specification(name, source.tree)
        check_requirements(self.scenario)
        try:
            _require_in_process(self.scenario)
        except ScenarioError as error:
            raise ScenarioError(f"{name}: {error}") from error
        check_in_process(self.scenario)
        options = StressOptions(allow=self.allow, claims=self.claims)
        try:
            self.search = StressTest(source, options, is_test=True) if self.claims else None
        except ClaimError as error:
            raise ScenarioError(_claim_line(name, error)) from error
        if self.search is None:
            check_emulation(self.scenario)


def parse_specification(
    name: str, tables: Mapping[str, Any]
) -> tuple[tuple[Claim, ...], frozenset[str]]:
    """Return the claims and the allowed warnings of a scenario. Raises `ScenarioError`."""
    claims, allow, known = [], allowed_in(tables), [kind.value for kind in VerdictKind]
    errors = [
        f"{name}: allow: unknown kind of warning {kind!r:.60}; {hint(kind[:60], known)}"
        for kind in sorted(allow.difference(known))
    ]
    for kind, limit in claims_in(tables).items():
        try:
            claims.append(parse_claim(f"{kind}={limit}"))
        except ClaimError as error:
            errors.append(_claim_line(name, error))
    if errors:
        raise ScenarioError("\n".join(errors))
    return tuple(claims), allow


def reject_resolved(name: str) -> None:
    """Raise `ScenarioError` for a resolved scenario, to which claims cannot add faults."""
    if is_resolved(name):
        raise ScenarioError(f"{name}: test cannot read a resolved scenario; name its TOML file")


def _claim_line(name: str, error: ClaimError) -> str:
    return f"{name}: tolerate: {error.claim!r}: {error.problem}"


def _require_in_process(scenario: Scenario) -> None:
    if scenario.realtime is not None:
        overrides = " --set ".join(lockstep_overrides(scenario.rig.transport))
        raise ScenarioError(
            f"run.mode: test runs in-process and does not support realtime; add --set {overrides},"
            f" {ALTERNATIVE}"
        )
    reject_serial_chips(scenario, "test")
    if scenario.rig.commands:
        raise ScenarioError(
            f"board.{min(scenario.rig.commands)}.command: test runs in-process and cannot start an"
            f" external program; run its firmware with [board.mcu], {ALTERNATIVE}"
        )
