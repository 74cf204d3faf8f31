"""The offsets and drift of a scenario's election timers, on which verdicts and advice depend."""

from protocol.robot.scenario import Scenario


def leases_can_overlap(scenario: Scenario) -> bool:
    """Return whether the free timers of a quorum can be more than one tick apart at the start."""
    election = scenario.election
    if not (election.timer == "free" and election.active_protocol.needs_majority):
        return False
    return timer_spread_ticks(scenario) + has_skew(scenario) > 1


def timer_spread_ticks(scenario: Scenario) -> int:
    """Return the largest difference of the timers' offsets within one leg."""
    offsets = [scenario.boards[i].clock.offset_ticks for i in scenario.built_in]
    legs = (offsets[leg.start : leg.stop] for leg in scenario.legs)
    return max(max(leg) - min(leg) for leg in legs)


def has_skew(scenario: Scenario) -> bool:
    """Return whether timers can slip by a tick. Equal skews do so in different ticks."""
    return any(scenario.boards[i].clock.skew_ppm for leg in scenario.legs for i in leg)


def free_drift_ppm(scenario: Scenario) -> float:
    """Return the rate at which free timers drift apart; 0 with any other timer."""
    if not scenario.election.enabled or scenario.election.timer != "free":
        return 0.0
    skews_ppm = [scenario.boards[i].clock.skew_ppm for i in scenario.built_in]
    legs = (skews_ppm[leg.start : leg.stop] for leg in scenario.legs)
    return max(max(leg) - min(leg) for leg in legs)
