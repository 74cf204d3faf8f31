"""The negative verdicts of `check`, which decide its exit code."""

from enum import StrEnum

from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.rounds import must_fail
from decmesh.prediction.stability import Stability, is_by_trial
from decmesh.scenario.bus_forecast import fits_without_backfill
from protocol.robot.scenario import Scenario


class NegativeVerdict(StrEnum):
    """A problem of the robot. Its value is the text in the headline and in `failures`."""

    BUS_NEAR_LIMIT = "bus near its limit"
    BUS_OVERLOADED = "bus overloaded"
    UNSTABLE = "not stable"
    UNSTABLE_ON_LINKS = "not stable on its links"
    UNSTABLE_WITH_ELECTIONS = "not stable with elections"
    UNSTABLE_ON_TWO_LEGS = "not stable on two legs"
    ELECTIONS_FAIL = "elections fail"
    ELECTIONS_CAN_FAIL = "elections can fail"
    UNSTABLE_WITH_MODULE = "not stable with a module"
    FAILS_TRIAL = "fails a trial run"


def negative_verdicts(scenario: Scenario, result: Stability) -> dict[NegativeVerdict, bool]:
    """Return each negative verdict, and whether it is certain.

    An uncertain one holds only for a worst case, which a run need not reach. For example, a bus
    that is overloaded only while every frame has a second sample is merely near its limit.
    """
    found = {}
    if is_overloaded(scenario):
        can_fit = fits_without_backfill(scenario)
        bus = NegativeVerdict.BUS_NEAR_LIMIT if can_fit else NegativeVerdict.BUS_OVERLOADED
        found[bus] = not can_fit
    if result.stable is False:
        found[NegativeVerdict.UNSTABLE] = True
    elif result.stable_with_elections is False and is_by_trial(result):
        found[NegativeVerdict.UNSTABLE_ON_LINKS] = True
    elif result.stable_with_elections is False and scenario.election.enabled:
        found[NegativeVerdict.UNSTABLE_WITH_ELECTIONS] = True
    if result.sideways is not None and result.sideways.stable is False:
        found[NegativeVerdict.UNSTABLE_ON_TWO_LEGS] = True
    # Without a trial run, `confirmed_stability` leaves its prediction in `failures`.
    is_predicted = NegativeVerdict.ELECTIONS_FAIL in result.failures
    if result.agreement is not None and (result.agreement.fails or is_predicted):
        on_trace = result.agreement.on_trace
        is_certain = on_trace.most_fail if on_trace else is_predicted or must_fail(scenario)
        counts = is_certain and "failed-elections" not in scenario.rig.allow
        kind = NegativeVerdict.ELECTIONS_FAIL if is_certain else NegativeVerdict.ELECTIONS_CAN_FAIL
        found[kind] = counts
    if any(False in (each.stable, each.stable_with_elections) for each in result.with_modules):
        found[NegativeVerdict.UNSTABLE_WITH_MODULE] = True
    if result.trial_failure:
        found[NegativeVerdict.FAILS_TRIAL] = True
    return found


def failures(scenario: Scenario, result: Stability) -> list[str]:
    """Return the texts of the certain `negative_verdicts`, for which `check` exits with 24."""
    found = negative_verdicts(scenario, result)
    return [verdict.value for verdict, is_certain in found.items() if is_certain]
