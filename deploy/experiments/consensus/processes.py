"""The same networks as real processes: one for each board, over Zenoh, without a plant.

Each board waits for the frames of its neighbours, and for nobody else. What it has to say of an
epoch comes back as a line; when all boards have said theirs, the epoch is put together here.
"""

import json
import subprocess
import sys
from collections.abc import Generator, Iterator, Sequence
from pathlib import Path
from queue import SimpleQueue
from threading import Thread
from types import TracebackType
from typing import NamedTuple, Self

from deploy.children import PIPES, end
from deploy.experiments.consensus.network import ConsensusCase, Epoch, elector_configs
from deploy.launch import machine
from deploy.launch.processes import RunFailedError
from deploy.launch.rigs import NoPortsError, claim_ports
from module_agent.firmware.controller import Candidate
from module_agent.firmware.elector import RIG, ElectorConfig, joint
from protocol.process.edge import DESCRIPTORS_MIN, allow_descriptors
from protocol.process.exit_codes import ExitCode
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
            Electors(case, base_port) as electors,
        ):
            yield from electors.epochs()
    except NoPortsError as error:
        raise RunFailedError(ExitCode.NO_NETWORK, str(error)) from error


class Electors:
    """The boards of a case, as children of this process; a context that leaves none behind."""

    def __init__(self, case: ConsensusCase, base_port: int) -> None:
        self.case = case
        self.base_port = base_port
        self.children: list[subprocess.Popen[str]] = []
        self._lines: SimpleQueue[tuple[int, str]] = SimpleQueue()
        """What the boards write, each with its index; empty when a board has no more to say."""
        self._readers: list[Thread] = []
        self._complaints: dict[int, str] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        end(self.children)
        for reader in self._readers:
            reader.join()

    def epochs(self) -> Iterator[Epoch]:
        """Start all boards, and put together what they say. Raises `RunFailedError`."""
        allow_descriptors(DESCRIPTORS_MIN + PIPES * self.case.boards)
        for config in elector_configs(self.case):
            self._start(config)
        votes: dict[int, list[BoardReport]] = {}
        played = 0
        while played < self.case.epochs:
            board, line = self._lines.get()
            if not line:
                self._ended(board)
                continue
            if not line.startswith("["):
                self._complaints[board] = line.strip()
                continue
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
        child = subprocess.Popen(
            [sys.executable, "-m", "module_agent.process.elector_runtime", *words, "--lifeline"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            errors="replace",
            env=child_environment(ZENOH_RUNTIME=RUNTIME_THREADS),
            start_new_session=True,  # A Ctrl-C is for the launcher; it stops its children.
        )
        self.children.append(child)
        reader = Thread(target=self._read, args=(config.index, child), daemon=True)
        reader.start()
        self._readers.append(reader)

    def _read(self, board: int, child: "subprocess.Popen[str]") -> None:
        assert child.stdout is not None
        with child.stdout as lines:
            for line in lines:
                self._lines.put((board, line))
        self._lines.put((board, ""))

    def _ended(self, board: int) -> None:
        """A board without a word left may go, but not before it has done its part."""
        code = self.children[board].wait()
        if code != ExitCode.OK:
            line = self._complaints.get(board, f"{joint(board)} exited with code {code}")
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
