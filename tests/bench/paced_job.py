"""The realtime workload: the messages of `job`, paced by the clock instead of by each other.

In every period, each role reads the frames that have arrived and sends one to each partner. The
roles are staggered within the period. As in decmesh, a period is missed if a board skips it or
sends its last frame after its end.
"""

import json
import time
from collections.abc import Callable
from typing import Protocol

from tests.bench.job import PLANT, JobSetup, neighbour_roles, partners, write_figures

FRAME_BYTES = 150
"""About the size of a link frame or a torque frame."""


class PolledEndpoint(Protocol):
    """An endpoint that can be read without waiting."""

    def put(self, receiver: int, frame: bytes) -> None:
        """Send a frame."""

    def poll(self) -> list[bytes]:
        """Return the frames that have arrived."""


def run_role(setup: JobSetup, role: int, endpoint: PolledEndpoint) -> None:
    """Run one role at the option `rate_hz`, and write its figures."""
    period_ns, roles = round(1e9 / setup.options["rate_hz"]), 1 + setup.boards
    receivers = (
        partners(role, setup.boards)
        if role == PLANT
        else [*neighbour_roles(role, setup.boards), PLANT]
    )
    frame, put, poll, received = bytes(FRAME_BYTES), endpoint.put, endpoint.poll, 0

    def work() -> None:
        nonlocal received
        received += len(poll())
        for receiver in receivers:
            put(receiver, frame)

    phase_ns = -role % roles * period_ns // roles
    start_ns = (time.monotonic_ns() // period_ns + 1) * period_ns + phase_ns
    periods_in_time(work, start_ns, period_ns, setup.warm_up)
    in_time = periods_in_time(work, start_ns + setup.warm_up * period_ns, period_ns, setup.ticks)
    if not received:
        raise RuntimeError("no frame arrived")
    write_figures(setup, role, {"in_time": in_time})


def periods_in_time(work: Callable[[], None], due_ns: int, period_ns: int, periods: int) -> int:
    """Call `work` once per period, skipping those that are over; count the deadlines met."""
    end_ns, in_time = due_ns + periods * period_ns, 0
    while due_ns < end_ns:
        if (wait_ns := due_ns - time.monotonic_ns()) > 0:
            time.sleep(wait_ns * 1e-9)
        due_ns += (1 + max(0, time.monotonic_ns() - due_ns) // period_ns) * period_ns
        work()
        in_time += time.monotonic_ns() <= due_ns <= end_ns
    return in_time


def missed_share(setup: JobSetup) -> float:
    """Return the share of the boards' periods that were missed."""
    in_time: int = sum(
        json.loads((setup.folder / f"figures-{role}.json").read_bytes())["in_time"]
        for role in partners(PLANT, setup.boards)
    )
    return 1.0 - in_time / (setup.boards * setup.ticks)
