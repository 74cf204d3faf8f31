"""The report of `check` on a valid scenario, as lines and as JSON."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from rich.table import Table

from decmesh.check.advice import LegStability
from decmesh.check.backends import backend_lines, board_backends
from decmesh.check.confirmed_check import concluded
from decmesh.check.failures import failures, negative_verdicts
from decmesh.check.text import stability_text
from decmesh.check.text.advice_text import advice_lines, event_notes, untried_notes
from decmesh.check.text.bus_text import forecast_lines
from decmesh.check.text.election_text import agreement_lines
from decmesh.check.text.recommendation_text import recommendation_lines
from decmesh.check.text.redundancy_text import bridge_lines
from decmesh.check.trial_run import trial_obstacle
from decmesh.launch.disk_space import expected_size, size_notes
from decmesh.launch.native.choice import choose_loop
from decmesh.prediction.network.bus import model_robot
from decmesh.prediction.stability import overall
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.finding import Finding
from decmesh.scenario.prepare import Prepared
from decmesh.scenario.reading import built_in_name
from protocol.process.scenario_loader import is_resolved
from protocol.robot.scenario import Scenario


@dataclass(frozen=True)
class Report:
    """A finished analysis. Its text is the `headline`, the `recommendation` and the `body`."""

    name: str
    settings: Sequence[str]
    """With `name`, the arguments of `check`, which the printed commands repeat."""
    prepared: Prepared
    analysis: LegStability
    warnings: Sequence[Finding]

    def facts(self, imported: Sequence[str]) -> dict[str, Any]:
        """Return the values for `--json`. `imported` has the files of custom code that ran."""
        scenario, result = self.prepared.scenario, self.analysis.result
        scope = stability_text.scope_note(scenario, self.analysis.legs)
        return {
            "boards": scenario.joints,
            "digest": scenario.digest.hex(),
            "mistakes": [],
            "warnings": self.warnings,
            "imported": imported,
            "loop": concluded(scenario, result),
            "backends": board_backends(scenario),
            "recording": expected_size(scenario),
            "bus": bus_forecast(scenario),
            "requirements": scenario.requirements,
            "tick_loop": choose_loop(scenario),
            "portable_plant": scenario.run.portable_plant,
            "failures": failures(scenario, result),
            "scope": "; ".join([scope, *event_notes(scenario), *self._untried_notes()]),
        }

    def headline(self) -> str:
        """Return the first line, with the negative verdicts or else `valid`."""
        scenario, result = self.prepared.scenario, self.analysis.result
        if found := negative_verdicts(scenario, result):
            status = ", ".join(found)
        else:
            status = "valid, with warnings" if self.warnings else "valid"
            status += ", stability unknown" * (overall(result).stable_with_elections is None)
        joints, digest = ", ".join(scenario.joints), scenario.digest.hex()[:12]
        return f"{self.name}: {status}; boards {joints}; digest {digest} (scenario hash)"

    def recommendation(self) -> list[str]:
        """Return the recommended rounds, and then their cost."""
        scenario, result, name = self.prepared.scenario, self.analysis.result, self.name
        return recommendation_lines(
            scenario, result, name, self.settings, is_resolved=is_resolved(name)
        )

    def body(self, *, verbose: bool) -> Iterator[str | Table]:
        """Yield the warnings, the network, the backends, the stability and finally the advice."""
        scenario, result = self.prepared.scenario, self.analysis.result
        yield from self._untried_notes()
        yield from (warning for warning in self.warnings if verbose or not warning.is_detail)
        yield from (f"requirement: {text}" for text in scenario.requirements if verbose)
        if forecast := bus_forecast(scenario):
            rounds = result.agreement.rounds_needed if result.agreement else None
            yield from forecast_lines(forecast, rounds)
        yield from agreement_lines(scenario, result, verbose=verbose)
        yield from size_notes(expected_size(scenario))
        yield from _arithmetic_lines(scenario)
        tick_loop = None if scenario.realtime else choose_loop(scenario)
        yield from backend_lines(board_backends(scenario), tick_loop, verbose=verbose)
        # With two legs, the margins below are not those of the robot as it is written.
        if verbose or scenario.has_two_legs:
            yield stability_text.scope_note(scenario, self.analysis.legs)
        yield from event_notes(scenario)
        yield from self._stability(verbose=verbose)
        obstacle = trial_obstacle(scenario)
        yield from advice_lines(scenario, result, obstacle, is_resolved=is_resolved(self.name))

    def _stability(self, *, verbose: bool) -> Iterator[str | Table]:
        """Yield the margins and verdicts, which are those of the robot without bus and sockets."""
        scenario, result = self.prepared.scenario, self.analysis.result
        robot = model_robot(self.analysis.robot)
        if result.joints and (verbose or stability_text.needs_margins(robot, result)):
            yield stability_text.margins_table(robot, result)
        yield from stability_text.verdict_lines(robot, result)
        yield from stability_text.module_lines(result)
        yield from stability_text.cut_lines(robot, result, verbose=verbose)
        if verbose or scenario.spare_links:  # Spare links that leave a gap need a remedy.
            built_in = built_in_name(self.prepared.written.path)
            yield from bridge_lines(scenario, result.redundancy, built_in)
        if verbose:
            yield from stability_text.brake_notes(scenario)

    def _untried_notes(self) -> list[str]:
        scenario = self.prepared.scenario
        return untried_notes(scenario, trial_obstacle(scenario), self.name, self.settings)


def _arithmetic_lines(scenario: Scenario) -> list[str]:
    if scenario.run.portable_plant or not scenario.run.math.portable:
        return []
    return ["arithmetic: the boards are portable, but the plant is not, because it uses MuJoCo"]
