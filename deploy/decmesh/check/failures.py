"""The negative verdicts of `check`, which decide its exit code."""

from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.rounds import must_fail
from decmesh.prediction.stability import (
    Stability,
    is_by_trial,
)
from decmesh.scenario.bus_forecast import fits_without_backfill
from protocol.robot.scenario import Scenario

ELECTIONS_FAIL = "elections fail"


def findings(scenario: Scenario, result: Stability) -> dict[str, bool]:
    """Return each negative verdict in a few words, and whether it is certain.

    An uncertain one holds only for a worst case, which a run need not reach.
    """
    found = {}
    if is_overloaded(scenario):
        can_fit = fits_without_backfill(scenario)
        found["bus near its limit" if can_fit else "bus overloaded"] = not can_fit
    if result.stable is False:
        found["not stable"] = True
    elif result.stable_with_elections is False and is_by_trial(result):
        found["not stable on its links"] = True
    elif result.stable_with_elections is False and scenario.election.enabled:
        found["not stable with elections"] = True
    if result.sideways is not None and result.sideways.stable is False:
        found["not stable on two legs"] = True
    is_predicted = ELECTIONS_FAIL in result.failures
    if result.agreement is not None and (result.agreement.fails or is_predicted):
        on_trace = result.agreement.on_trace
        is_certain = on_trace.most_fail if on_trace else is_predicted or must_fail(scenario)
        counts = is_certain and "failed-elections" not in scenario.rig.allow
        found[ELECTIONS_FAIL if is_certain else "elections can fail"] = counts
    if any(False in (each.stable, each.stable_with_elections) for each in result.with_modules):
        found["not stable with a module"] = True
    if result.trial_failure:
        found["fails a trial run"] = True
    return found


def failures(scenario: Scenario, result: Stability) -> list[str]:
    """Return the `findings` that are certain, for which `check` exits with an error code."""
    return [text for text, is_certain in findings(scenario, result).items() if is_certain]
