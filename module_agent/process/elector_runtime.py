"""Zenoh runtime of an election-only board (`python -m module_agent.process.elector_runtime`).

It waits until all its links are up, then ticks as fast as the neighbours' frames arrive. After each
epoch it prints a report (`elector_reports`).
"""

import argparse
import hashlib
import json
import sys
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict
from queue import Empty, SimpleQueue
from typing import Any

import zenoh

from module_agent.firmware.election.elector import RIG, Elector, ElectorConfig, joint
from module_agent.firmware.election.rule_elector import rule_elector
from module_agent.process.elector_reports import (
    BallotPrinter,
    RuleOption,
    VotePrinter,
    reserve_output,
    rule_option,
)
from module_agent.process.network import is_up, publisher
from protocol.process.addresses import listen_problem
from protocol.process.exit_codes import ExitCode
from protocol.process.os_errors import run_main
from protocol.process.stop_signals import (
    StoppedError,
    ignore_signals,
    stop_at_end_of_input,
    stop_on_signals,
)
from protocol.robot.canonical_json import canonical_json
from protocol.robot.scenario import run_id
from protocol.wire import keys
from protocol.wire.wiring import Rig, elector_session, set_runtime_threads

RETRANSMIT_AFTER_S = 0.5
"""A frame missing for longer may have been lost with its connection, so boards retransmit."""
LINGER_S = 1.0
"""Time for which a finished board waits for its unfinished neighbours."""


def main() -> int:
    """Run all epochs and return the exit code."""
    arguments = _arguments()
    config = _config(arguments)
    rig = Rig(RIG, arguments.host, arguments.base_port, config.boards)
    try:
        stop_on_signals()
        if arguments.lifeline:
            stop_at_end_of_input()
        set_runtime_threads()
        elector, report = _board(config, arguments.rule, _run_id(config, arguments.epochs))
        session = elector_session(rig, config.index, config.neighbours)
        with zenoh.open(zenoh.Config.from_json5(json.dumps(session))) as opened:
            try:
                ElectorRuntime(opened, elector, report, epochs=arguments.epochs).run()
            finally:
                ignore_signals()
    except zenoh.ZError as error:
        line = listen_problem(rig.host, rig.base_port + 1 + config.index, str(error))
        print(f"{joint(config.index)}: {line}", file=sys.stderr)
        return ExitCode.NO_NETWORK
    except StoppedError:
        print(f"{joint(config.index)}: stopped", file=sys.stderr)
        return ExitCode.STOPPED
    return ExitCode.OK


def _board(
    config: ElectorConfig, option: RuleOption | None, run: int
) -> tuple[Elector, Callable[[int], None]]:
    """Return the board, and the function that gets the time at the end of each tick."""
    if option is None:
        elector = Elector(config, run_id=run)
        return elector, BallotPrinter(elector)
    stream = reserve_output()  # The constructor of a rule may print already.
    elector, rule = rule_elector(config, option.build, option.voters, run_id=run)
    return elector, VotePrinter(elector, rule, stream)


class ElectorRuntime:
    """The loop of one elector process, from its open session to the end of the last epoch."""

    def __init__(
        self,
        session: zenoh.Session,
        elector: Elector,
        report: Callable[[int], None],
        *,
        epochs: int,
    ) -> None:
        config = elector.config
        self.elector, self._report = elector, report
        self.ticks = epochs * config.period_ticks
        name, neighbours = joint(config.index), [joint(board) for board in config.neighbours]
        self.received: list[SimpleQueue[zenoh.Sample]] = [SimpleQueue() for _ in neighbours]
        """Received frames per neighbour. A tick needs all, so the queues are awaited in turn."""
        self._matching: SimpleQueue[Any] = SimpleQueue()
        self._links = [
            publisher(session, keys.link(RIG, name, neighbour)) for neighbour in neighbours
        ]
        self._declared = [
            *(
                session.declare_subscriber(
                    keys.link(RIG, neighbour, name),
                    zenoh.handlers.Callback(frames.put, indirect=False),
                )
                for neighbour, frames in zip(neighbours, self.received, strict=True)
            ),
            *(
                link.declare_matching_listener(
                    zenoh.handlers.Callback(self._matching.put, indirect=False)
                )
                for link in self._links
            ),
        ]
        self._sent: deque[tuple[bytes, ...]] = deque(maxlen=2)
        """The frames of the last two ticks. A board can be one tick ahead of a neighbour that
        lacks its frame, so the newest one is not enough to retransmit."""

    def run(self) -> None:
        """Run all epochs."""
        self._wait_for_links()
        while self.elector.next_tick < self.ticks:
            self._wait_for_frames(forever=True)
            self._tick()
        self._wait_for_frames(
            forever=False
        )  # A neighbour's last frame shows that it needs no more.

    def _wait_for_links(self) -> None:
        """Wait until every link has a subscriber.

        That can be a tool instead of the neighbour, which then gets the first frame only as a
        retransmission.
        """
        while not all(map(is_up, self._links)):
            with suppress(Empty):
                self._matching.get(timeout=RETRANSMIT_AFTER_S)

    def _wait_for_frames(self, *, forever: bool) -> None:
        """Wait for the neighbours' frames of the previous tick, which are the barrier."""
        elector, begun_s = self.elector, time.monotonic()
        sent_s = begun_s
        while (link := elector.missing_link()) is not None:
            with suppress(Empty):
                elector.receive(
                    link, self.received[link].get(timeout=RETRANSMIT_AFTER_S).payload.to_bytes()
                )
            now_s = time.monotonic()
            if now_s - sent_s >= RETRANSMIT_AFTER_S:  # Even if other frames have arrived.
                sent_s = now_s
                for frames in self._sent:
                    self._send(frames)
            if not forever and now_s - begun_s > LINGER_S:
                return

    def _tick(self) -> None:
        self._sent.append(self.elector.tick())
        self._send(self._sent[-1])
        self._report(time.monotonic_ns())

    def _send(self, frames: tuple[bytes, ...]) -> None:
        for link, payload in zip(self._links, frames, strict=True):
            link.put(payload)


def _run_id(config: ElectorConfig, epochs: int) -> int:
    """Derive the run ID from the shared settings, so that mismatched boards reject frames."""
    per_board = {"index": 0, "neighbours": [], "deaf_rounds": []}
    common = {**asdict(config), **per_board, "epochs": epochs}
    return run_id(hashlib.sha256(canonical_json(common)).digest())


def _config(arguments: argparse.Namespace) -> ElectorConfig:
    return ElectorConfig(
        index=arguments.board,
        neighbours=arguments.neighbours,
        boards=arguments.boards,
        seed=arguments.seed,
        loss=arguments.loss,
        rounds=arguments.rounds,
        watched_rounds=max(arguments.rounds, arguments.watched_rounds),
        schedule_rounds=arguments.schedule_rounds,
        deaf_rounds=tuple(arguments.deaf.get(board, ()) for board in arguments.neighbours),
    )


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m module_agent.process.elector_runtime",
        description="Run one election-only board, without a body, to measure consensus.",
        epilog="Example, one process of a pair: python -m module_agent.process.elector_runtime"
        " --board 0 --neighbours 1 --boards 2 --rounds 1 --epochs 10",
    )
    parser.add_argument("--board", type=int, required=True, help="index of this board, from 0")
    parser.add_argument(
        "--neighbours",
        type=indices,
        required=True,
        metavar="I,J",
        help="indices of the neighbouring boards",
    )
    parser.add_argument("--boards", type=int, required=True, help="total number of boards")
    parser.add_argument(
        "--rounds", type=int, required=True, help="number of rounds R before the result is latched"
    )
    parser.add_argument(
        "--watched-rounds",
        type=int,
        default=0,
        help="total rounds to run, to observe agreement after the latch",
    )
    parser.add_argument(
        "--deaf",
        type=deaf_rounds,
        default={},
        metavar="I:R+R,J:R",
        help="rounds of the link schedule in which a neighbour's frames are dropped",
    )
    parser.add_argument(
        "--schedule-rounds", type=int, default=1, help="period of the link schedule, in rounds"
    )
    parser.add_argument(
        "--rule", type=rule_option, metavar="JSON", help="a protocol in place of max-consensus"
    )
    parser.add_argument("--epochs", type=int, default=1000)
    parser.add_argument(
        "--seed", type=int, default=1, help="random seed for urgencies and frame loss"
    )
    parser.add_argument(
        "--loss", type=float, default=0.0, help="frame loss probability of every link, 0 to 1"
    )
    parser.add_argument("--host", default="127.0.0.1", help="address that all boards listen on")
    parser.add_argument(
        "--base-port", type=int, default=17700, help="base port; board I listens on base + 1 + I"
    )
    parser.add_argument(
        "--lifeline", action="store_true", help="exit when standard input is closed"
    )
    return parser


def _arguments() -> argparse.Namespace:
    parser = _parser()
    arguments = parser.parse_args()
    others = set(range(arguments.boards)) - {arguments.board}
    if arguments.board not in range(arguments.boards) or not others.issuperset(
        arguments.neighbours
    ):
        parser.error("--board and --neighbours must be distinct indices from 0 to --boards minus 1")
    if arguments.rule is not None and arguments.watched_rounds > arguments.rounds:
        parser.error("--rule cannot be observed beyond --rounds; omit --watched-rounds")
    return arguments


def indices(text: str) -> tuple[int, ...]:
    """Parse board indices such as `0,2`. Raises ValueError."""
    return tuple(sorted({int(word) for word in text.split(",")}))


def deaf_rounds(text: str) -> dict[int, tuple[int, ...]]:
    """Parse the cut rounds per neighbour, such as `0:1+3,2:1`. Raises ValueError."""
    parts = [word.split(":") for word in text.split(",") if word]
    return {int(board): tuple(map(int, rounds.split("+"))) for board, rounds in parts}


if __name__ == "__main__":
    run_main(main)
