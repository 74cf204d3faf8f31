"""The conditions of a scenario's links excuse some failed elections, but not most.

The loss, delay and traces that links have from start to end describe the robot's network. So does
an event of the first epoch that never ends. Other events do not, nor does a dead link while another
works. The failures that these or other faults touch are left out, as are those before a heal. The
rest must outnumber the correct elections at 95 % confidence: 5 of 5, 15 of 20, or 59 of 100.

A further fault must not let a failing network pass, so `links_repeat` also applies the rule
to a repeat without events.

The trials of `stress` and of claims ask whether the robot stands, and do not apply this rule.
"""

from collections.abc import Iterator

from decmesh.metrics.injected.faults import Fault, dead_or_perfect, faulty_links
from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.injected.intervals import NEVER
from decmesh.metrics.network.election_recovery import START, reaction_ticks
from decmesh.metrics.network.election_suspects import Suspect, Suspects, prolonged
from decmesh.metrics.network.fault_attribution import FailedElections
from decmesh.metrics.network.lasting_links import lasting_links
from decmesh.metrics.network.touched_elections import Reach, attribute_touched
from decmesh.recording.epochs import Epochs
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags
from decmesh.tabular.confidence import is_most
from protocol.robot.events import PERFECT, LinkCommand
from protocol.robot.link_conditions import is_down, late_ticks_max, loss_rate

MORE_ROUNDS = "decmesh check shows whether any election.rounds suit these links"


def links_fail_most(
    run: Trajectory,
    epochs: Epochs,
    suspects: Suspects,
    times: RealtimeTimes | None,
    paused: Flags | None,
) -> bool:
    """Return whether most elections failed with no other excuse than the links' conditions."""
    failed, scenario = FailedElections(run, epochs), run.scenario
    correct = len(epochs.number) - len(failed.rows)
    if not (is_most(len(failed.rows), len(epochs.number)) and (suspects.losses or suspects.delays)):
        return False
    events, after_ticks = [*_link_events(run)], scenario.election.period_ticks
    if scenario.has_custom_election:  # It gets time to recover.
        events, after_ticks = [*events, Suspect(START)], reaction_ticks(run)
    failed.attribute(prolonged(events, after_ticks))
    reach = Reach(failed.unexplained, after_ticks=after_ticks)
    attribute_touched(failed, suspects._replace(losses=[], delays=[]), reach, paused)
    failed.attribute_to_misses(times)
    rest = int((failed.unexplained & ~epochs.stale[failed.rows]).sum())
    return is_most(rest, correct + rest)


def _link_events(run: Trajectory) -> Iterator[Suspect]:
    """Yield the link faults that begin with an event, are healed or lose every frame."""
    if not all(map(is_down, lasting_links(run).values())):
        for dead in faulty_links(run, dead_or_perfect):
            yield Suspect(dead.fault, pairs=dead.pairs)
    links = fault_history(run).links
    healed = {fault: heal.tick for heal in links.heals for fault in heal.faults}
    later = (event.command for event in run.scenario.events if event.tick >= run.end_tick)
    is_final = not any(isinstance(command, LinkCommand) for command in later)
    for each in links.faults:
        last_tick = max(each.end_ticks.values())
        is_lasting = is_final and each.tick < run.scenario.election.period_ticks
        is_condition = each.is_initial or (is_lasting and last_tick == NEVER)
        if end_tick := healed.get(each) if is_condition else last_tick:
            link = PERFECT._replace(**each.command.changes)
            fault = Fault(each.tick, min(end_tick, run.end_tick), "")
            loss = None if late_ticks_max(link) else loss_rate(link)
            yield Suspect(fault, pairs=tuple({pair for pair, _ in each.end_ticks}), loss=loss)
