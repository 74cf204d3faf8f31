"""Random combinations of faults with a push, and small changes to them."""

from random import Random
from typing import NamedTuple, assert_never

from decmesh.tolerance.plans.faults import Fault, Plan, Target, push_targets
from decmesh.tolerance.plans.start_times import StartTimes
from protocol.robot.events import DELAY_TICKS_MAX

LOSS_MIN, LOSS_MAX = 0.5, 0.95
"""The loss probability of a burst."""
LINK_KINDS = ("loss", "delay")
"""The kinds that combinations have besides those of their targets."""


class Push(NamedTuple):
    """The strongest push of a search."""

    target: Target
    force_n: float
    ticks: int


class PlanSpace:
    """The plans of a given number of faults, which lie close enough in time to interact."""

    def __init__(
        self,
        targets: list[Target],
        times: StartTimes,
        *,
        faults: int,
        longest_ticks: int,
        push: Push | None,
    ) -> None:
        """Combine the `targets` of the tolerance table with loss bursts and delays on its links."""
        self._targets: dict[str, list[Target]] = {}
        for target in targets:
            self._targets.setdefault(target.kind, []).append(target)
        if links := self._targets.get("cut"):
            for kind in LINK_KINDS:
                self._targets[kind] = [link._replace(kind=kind) for link in links]
        self._times = times
        self._faults = faults
        self._longest_ticks = longest_ticks
        self._push = push

    def draw(self, random: Random, *, extreme: bool = False) -> Plan:
        """Draw a plan. In an `extreme` one, durations, amounts and force are at their limits."""
        tick = self._times.quantile(random.random())
        faults = [
            self._fault(random, self._near(random, tick) if number else tick, extreme=extreme)
            for number in range(self._faults)
        ]
        if self._push is not None:
            target, force_n, ticks = self._push
            share = random.choice((-1, 1)) * (1.0 if extreme else random.random())
            start_tick = self._near(random, tick) if faults else tick
            push = Fault(target, start_tick, ticks, round(share * force_n, 1))
            faults.append(_turned(push, random))
        return Plan(tuple(faults))

    def vary(self, plan: Plan, random: Random) -> Plan:
        """Change one aspect of an extreme plan: its time, an event's time, or an event."""
        faults, index = list(plan.faults), random.randrange(len(plan.faults))
        fault, change = faults[index], random.choice(("plan time", "event time", "event"))
        if change == "plan time":
            first_tick = min(fault.start_tick for fault in faults)
            anywhere = self._times.quantile(random.random())
            shift = random.choice((anywhere, self._near(random, first_tick))) - first_tick
            faults = [fault._replace(start_tick=fault.start_tick + shift) for fault in faults]
        elif change == "event time":
            faults[index] = fault._replace(start_tick=self._near(random, fault.start_tick))
        elif fault.target.traits.is_force:
            assert isinstance(fault.value, float)
            faults[index] = _turned(fault._replace(value=-fault.value), random)
        else:
            faults[index] = self._fault(random, fault.start_tick, extreme=True)
        return Plan(tuple(faults))

    def _near(self, random: Random, tick: int) -> int:
        reach = self._longest_ticks + (self._push.ticks if self._push else 0)
        return min(max(tick + random.randint(-reach, reach), 0), self._times.ticks - 1)

    def _fault(self, random: Random, start_tick: int, *, extreme: bool) -> Fault:
        target = random.choice(self._targets[random.choice(list(self._targets))])
        ticks = self._longest_ticks if extreme else random.randint(1, self._longest_ticks)
        fault = Fault(target, start_tick, ticks)
        match value := target.traits.value:
            case "none":
                return fault
            case "fault type":
                return fault._replace(value=random.choice(target.sensor_faults))
            case "loss":
                loss = LOSS_MAX if extreme else random.uniform(LOSS_MIN, LOSS_MAX)
                return fault._replace(value=round(loss, 2))
            case "delay":
                delay_ticks = DELAY_TICKS_MAX if extreme else random.randint(1, DELAY_TICKS_MAX)
                return fault._replace(value=delay_ticks)
            case "period" | "shift" | "share" | "force":
                raise AssertionError(
                    f"a combination has no range for the {value} of {target.label}"
                )
            case _:
                assert_never(value)


def _turned(push: Fault, random: Random) -> Fault:
    """Draw the line of a push. A planar body has only one, and consumes no random number."""
    targets = push_targets(push.target)
    return push._replace(target=random.choice(targets)) if len(targets) > 1 else push
