"""The warnings of `check` on links that are silent or late for too long."""

from collections.abc import Iterator

from decmesh.prediction.network.expired_samples import expired_sample
from decmesh.prediction.network.silences import longest_silences, simulated_ticks, used_links
from decmesh.scenario.finding import Finding
from protocol.counts import first_names
from protocol.robot.scenario import Scenario

NAMED_MAX = 4


def timeout_warnings(scenario: Scenario) -> Iterator[str]:
    """Yield a warning if a board would take a working neighbour for absent."""
    if not (timeout_ticks := scenario.neighbour_timeout_ticks):
        return
    silences = longest_silences(scenario)
    if not (tripped := [link for link, ticks in silences.items() if ticks >= timeout_ticks]):
        return
    joints, tick_ms = scenario.joints, 1e3 * scenario.run.tick_s
    links = [f"{joints[sender]} → {joints[other]}" for sender, other in tripped]
    longest_ticks = max(silences.values())
    override = f"network.neighbour_timeout_ms={(longest_ticks + 1) * tick_ms:.12g}"
    fix = Finding(f"use at least --set {override}", has_override=True)
    if longest_ticks + 1 >= simulated_ticks(scenario, used_links(scenario)):
        fix = Finding("no timeout is long enough while a link delivers no frame")
    yield Finding.of(
        f"network.neighbour_timeout_ms: {timeout_ticks * tick_ms:g} ms is too short, so boards take"
        f" working neighbours for absent; the links {first_names(links, NAMED_MAX)} can be silent"
        f" for up to {longest_ticks * tick_ms:g} ms without any event",
        fix,
    )


def isolation_warnings(scenario: Scenario) -> Iterator[str]:
    """Yield a warning if a constant delay isolates boards."""
    if (expired := expired_sample(scenario)) is None:
        return
    joint, tick_ms = scenario.joints[expired.board], 1e3 * scenario.run.tick_s
    yield (
        f"link.delay_ms: the delay isolates the boards above {joint}, and an isolated winner is not"
        f" enabled; samples from the ground take {expired.age_ticks * tick_ms:g} ms to reach"
        f" {joint}, but must take less than {expired.kept_ticks * tick_ms:g} ms; more rounds do not"
        " prevent the isolation, so reduce the delay or shorten the chain"
    )
