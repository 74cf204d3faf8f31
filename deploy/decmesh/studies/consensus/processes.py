"""The same networks as real processes: one for each board, over Zenoh, without a plant.

Each board waits for the frames of its neighbours, and for nobody else. What it has to say of an
epoch comes back as a line; when all boards have said theirs, the epoch is put together here.
"""

import json
import sys
from collections import deque
from collections.abc import Generator, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from decmesh.children import PIPES, Children
from decmesh.launch import machine
from decmesh.launch.processes import RunFailedError
from decmesh.launch.rigs import NoPortsError, claim_ports
from decmesh.studies.consensus.case import ConsensusCase, Epoch
from decmesh.studies.consensus.network import elector_configs
from module_agent.firmware.controller import Candidate
from module_agent.firmware.elector import RIG, ElectorConfig, joint
from protocol.process.exit_codes import ExitCode
from protocol.process.interpreter import module_command
from protocol.process.os_errors import DESCRIPTORS_MIN, allow_descriptors
from protocol.process.streams import child_environment
from protocol.wire.wiring import RUNTIME_THREADS, Rig

BOARD_MB = 40
"""Memory of one board's process, generously."""
BOARDS_PER_CORE = 32
"""More would only wait for each other: a tick takes each of them over 0.1 ms of a core."""
NAME = "measure-consensus"
HOST = "127.0.0.1"
BASE_PORT = 17_700


class BoardReport(NamedTuple):
    """What one board said of one epoch."""

    own: Candidate
    best: Candidate
    learned_round: int
    elected: bool
    begun_ns: int
    learned_ns: int


def boards_max() -> int:
    """How many boards this machine takes as processes."""
    by_cores, free_mb = BOARDS_PER_CORE * machine.cores(), machine.free_memory_mb()
    return by_cores if free_mb is None else min(by_cores, free_mb // BOARD_MB)


def play(case: ConsensusCase) -> Generator[Epoch, None, None]:
    """Play a case, epoch by epoch. Raises `RunFailedError`."""
    try:
        with (
            claim_ports(Rig(RIG, HOST, BASE_PORT, case.boards), Path(), name=NAME) as base_port,
            Children(partial(print, file=sys.stderr)) as children,
        ):
            yield from Electors(case, base_port, children).epochs()
    except NoPortsError as error:
        raise RunFailedError(ExitCode.NO_NETWORK, str(error)) from error


class Electors:
    """The boards of a case, as child processes."""

    def __init__(self, case: ConsensusCase, base_port: int, children: Children) -> None:
        self.case = case
        self.base_port = base_port
        self._children = children
        self._reports: deque[tuple[int, str]] = deque()
        """Unprocessed JSON lines, each with the index of its board."""
        self._last_errors: dict[str, str] = {}

    def epochs(self) -> Iterator[Epoch]:
        """Start all boards, and put together what they say. Raises `RunFailedError`."""
        allow_descriptors(DESCRIPTORS_MIN + PIPES * self.case.boards)
        for config in elector_configs(self.case):
            self._start(config)
        votes: dict[int, list[BoardReport]] = {}
        played = 0
        while played < self.case.epochs:
            board, line = self._next_report()
            number, urgency, best, *rest = json.loads(line)
            of_epoch = votes.setdefault(number, [])
            of_epoch.append(BoardReport(Candidate(urgency, board), Candidate(*best), *rest))
            if len(of_epoch) == self.case.boards:
                played += 1
                yield _together(number, votes.pop(number))

    def _start(self, config: ElectorConfig) -> None:
        deaf = zip(config.neighbours, config.deaf_rounds, strict=True)
        options = {
            "board": config.index,
            "neighbours": ",".join(map(str, config.neighbours)),
            "boards": config.boards,
            "rounds": config.rounds,
            "watched-rounds": config.watched_rounds,
            "schedule-rounds": config.schedule_rounds,
            "deaf": ",".join(f"{i}:{'+'.join(map(str, some))}" for i, some in deaf if some),
            "epochs": self.case.epochs,
            "seed": config.seed,
            "loss": config.loss,
            "host": HOST,
            "base-port": self.base_port,
        }
        words = [word for name, value in options.items() for word in (f"--{name}", str(value))]
        receive = partial(self._receive, config.index)
        self._children.start(
            joint(config.index),
            module_command("module_agent.process.elector_runtime", *words, "--lifeline"),
            child_environment(ZENOH_RUNTIME=RUNTIME_THREADS),
            on_line=receive,
            on_error=receive,
        )

    def _receive(self, board: int, line: str) -> None:
        if line.startswith("["):
            self._reports.append((board, line))
        else:
            self._last_errors[joint(board)] = line

    def _next_report(self) -> tuple[int, str]:
        """Wait for a report. Raises `RunFailedError` if a board has failed."""
        while not self._reports:
            self._children.listen()
            if not self._reports:  # Polling after every report would add to the measured latency.
                self._check_exits()
        return self._reports.popleft()

    def _check_exits(self) -> None:
        failed = [
            (code, name) for name in self._children.named if (code := self._children.ended(name))
        ]
        if failed:
            # A board that exits with PEER_LOST only follows the one that caused the failure.
            code, name = min(failed, key=lambda failure: failure[0] == ExitCode.PEER_LOST)
            line = self._last_errors.get(name, f"{name} exited with code {code}")
            raise RunFailedError(ExitCode.PEER_LOST if code < 0 else code, line)


def _together(number: int, votes: Sequence[BoardReport]) -> Epoch:
    """What an epoch came to, from what each board said."""
    largest = max(vote.own for vote in votes)
    agreed = all(vote.best == largest for vote in votes)
    learned_ns = max(vote.learned_ns for vote in votes)
    begun_ns = min(vote.begun_ns for vote in votes)
    return Epoch(
        number,
        max(vote.learned_round for vote in votes) if agreed else None,
        sum(vote.elected for vote in votes),
        # In the first epoch boards are still arriving.
        (learned_ns - begun_ns) / 1e6 if agreed and number > 0 else None,
    )
