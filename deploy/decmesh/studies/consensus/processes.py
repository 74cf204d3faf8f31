"""Run a consensus network as real processes: one per board, over Zenoh, without a plant.

Each board waits only for the frames of its neighbours, and prints a report after each epoch.
"""

import json
import sys
from collections import deque
from collections.abc import Generator, Iterator
from functools import partial
from pathlib import Path

from decmesh.child_processes.children import PIPES, Children
from decmesh.isolation import machine
from decmesh.launch.processes import RunFailedError
from decmesh.launch.rigs import NoPortsError, claim_ports
from decmesh.studies.consensus.case import ConsensusCase, Epoch
from decmesh.studies.consensus.network import elector_configs
from decmesh.studies.consensus.process_reports import Ballots, Votes
from module_agent.firmware.config import ProgramSource
from module_agent.firmware.election.elector import RIG, ElectorConfig, joint
from module_agent.process.elector_reports import RuleOption
from protocol.process.exit_codes import ExitCode
from protocol.process.interpreter import module_command
from protocol.process.os_errors import DESCRIPTORS_MIN, allow_descriptors
from protocol.process.streams import child_environment
from protocol.wire.wiring import RUNTIME_THREADS, Rig

BOARD_MB = 40
"""A generous estimate of the memory of one board's process."""
BOARDS_PER_CORE = 32
"""More boards would only wait for each other: a tick takes each over 0.1 ms of a core."""
NAME = "measure-consensus"
HOST = "127.0.0.1"
BASE_PORT = 17_700


def boards_max() -> int:
    """Return the largest number of board processes that this machine can run."""
    by_cores, free_mb = BOARDS_PER_CORE * machine.cores(), machine.free_memory_mb()
    return by_cores if free_mb is None else min(by_cores, free_mb // BOARD_MB)


def run_processes(case: ConsensusCase) -> Generator[Epoch]:
    """Run a case and yield its epochs. Raises `RunFailedError` or `ProtocolFailedError`."""
    try:
        with (
            claim_ports(Rig(RIG, HOST, BASE_PORT, case.boards), Path(), name=NAME) as base_port,
            Children(partial(print, file=sys.stderr)) as children,
        ):
            yield from Electors(case, base_port, children).epochs()
    except NoPortsError as error:
        raise RunFailedError(ExitCode.NO_NETWORK, str(error)) from error


def _rule_option(case: ConsensusCase) -> RuleOption:
    protocol = case.variant.protocol
    is_program = isinstance(protocol.source, ProgramSource)
    voters = protocol.properties.voters(case.boards)
    return RuleOption(protocol.name, dict(protocol.params), protocol.source, is_program, voters)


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
        """Start all boards and combine their reports into epochs. Raises `RunFailedError`."""
        allow_descriptors(DESCRIPTORS_MIN + PIPES * self.case.boards)
        for config in elector_configs(self.case):
            self._start(config)
        reports = Ballots(self.case) if self.case.vectorised else Votes(self.case)
        completed = 0
        while completed < self.case.epochs:
            if (epoch := reports.add(*self._next_report())) is not None:
                completed += 1
                yield epoch

    def _start(self, config: ElectorConfig) -> None:
        absent_rounds = zip(config.neighbours, config.deaf_rounds, strict=True)
        options = {
            "board": config.index,
            "neighbours": ",".join(map(str, config.neighbours)),
            "boards": config.boards,
            "rounds": config.rounds,
            "watched-rounds": config.watched_rounds,
            "schedule-rounds": config.schedule_rounds,
            "deaf": ",".join(
                f"{i}:{'+'.join(map(str, rounds))}" for i, rounds in absent_rounds if rounds
            ),
            "epochs": self.case.epochs,
            "seed": config.seed,
            "loss": config.loss,
            "host": HOST,
            "base-port": self.base_port,
        }
        if not self.case.vectorised:
            options["rule"] = json.dumps(_rule_option(self.case))
        argv = [
            argument for name, value in options.items() for argument in (f"--{name}", str(value))
        ]
        self._children.start(
            joint(config.index),
            module_command("module_agent.process.elector_runtime", *argv, "--lifeline"),
            child_environment(ZENOH_RUNTIME=RUNTIME_THREADS),
            on_line=lambda line: self._reports.append((config.index, line)),
            on_error=partial(self._receive_error, joint(config.index)),
        )

    def _receive_error(self, name: str, line: str) -> None:
        """Keep a board's last line for its exit, and pass on what custom code prints."""
        self._last_errors[name] = line
        if self.case.variant.protocol.source is not None and not line.startswith(f"{name}: "):
            print(line, file=sys.stderr)

    def _next_report(self) -> tuple[int, str]:
        """Wait for a report. Raises `RunFailedError` if a board has failed."""
        while not self._reports:
            self._children.read_output()
            if not self._reports:  # Polling after every report would add to the measured latency.
                self._check_exits()
        return self._reports.popleft()

    def _check_exits(self) -> None:
        failed = [
            (code, name)
            for name in self._children.by_name
            if (code := self._children.exit_code(name))
        ]
        if failed:
            # A board that exits with PEER_LOST only follows the one that caused the failure.
            code, name = min(failed, key=lambda failure: failure[0] == ExitCode.PEER_LOST)
            line = self._last_errors.get(name, f"{name} exited with code {code}")
            raise RunFailedError(ExitCode.PEER_LOST if code < 0 else code, line)
