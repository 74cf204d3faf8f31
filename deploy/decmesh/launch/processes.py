"""A robot as separate processes: starts plant and boards, watches them, and leaves nothing behind.

Rule 1: no code of a user's runs here: controllers are the boards' affair, or the twin's, which is a
        process like them.
Rule 2: every process is watched for the whole run. What the plant cannot see, that a board which it
        has asked for has come to nothing, it is informed.

From the plant, on its standard output:

    TICK WALL_S       how far the run is
    kill JOINT        end the board of a joint
    start JOINT       start another one; the N-th of its joint, counted from 0
    start JOINT LINE  the same for a socket, with its module (`protocol.robot.modules`)

To the plant, on its standard input:

    ended JOINT N WHY   the N-th process of a joint has ended, or could not be started
"""

import os
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from types import TracebackType
from typing import NamedTuple, Self

from decmesh.atomic_file import atomic_file
from decmesh.children import PIPES, POLL_S, STOP_PATIENCE_S, Children
from decmesh.failure import FailedError, writing
from decmesh.launch.machine import place
from decmesh.launch.namespaces import Hosts
from decmesh.launch.programs import NoProgramError, board_command, our_command
from protocol.process.credentials import certificate_trouble
from protocol.process.exit_codes import ExitCode
from protocol.process.os_errors import DESCRIPTORS_MIN, allow_descriptors
from protocol.process.streams import child_environment
from protocol.robot.scenario import Scenario, canonical
from protocol.wire.wiring import RUNTIME_THREADS, rig_of

PLANT_VERDICT_S = 0.5
"""How long the plant may take to say what it makes of a board's end."""
END_VERDICT_S = 5.0
"""The same of a board that ended as after a run: the plant may have a recording to close."""
LOOK_EVERY_S = 0.05
"""How often it is looked whether a board has ended."""
SPOOL = "run.spool"
SCENARIO = "scenario.json"
PLANT, TWIN = "plant", "twin"


class RunFailedError(FailedError):
    """A run that did not end by itself."""


class LaunchWatch(NamedTuple):
    """Who follows a run while it goes on."""

    on_tick: Callable[[int], None]
    """How far the run is."""
    on_line: Callable[[str], None]
    """What plant and boards have to say."""
    on_start: Callable[[], None] = lambda: None
    """All processes have been started, and take a while until the first tick."""


class Processes:
    """Plant and boards of one run, or its twin, as children of this process.

    A context: on leaving it, every child is gone. `by_hand`: the plant alone; whoever reads its
    lines starts the boards.
    """

    def __init__(
        self,
        scenario: Scenario,
        folder: Path,
        watch: LaunchWatch,
        plant_options: Sequence[str] = (),
        *,
        twin: bool = False,
        by_hand: bool = False,
        hosts: Hosts | None = None,
    ) -> None:
        self.scenario = scenario
        self.folder = Path(os.path.abspath(folder))  # noqa: PTH100 - a link stays what it is called
        self.watch = watch
        self.plant_options = [*plant_options, *(["--by-hand"] if by_hand else [])]
        self.children = Children(watch.on_line)
        self._hosts = hosts
        """Where to start them, if not on this machine itself."""
        self._boards = [] if twin or by_hand else scenario.joints
        self._lead = TWIN if twin else PLANT
        self._numbers = dict.fromkeys(self._boards, 0)
        """Which process of its joint the present one is."""
        self._reported = {scenario.joints[socket] for socket in scenario.sockets}
        """Joints of whose present process the plant knows that it has ended."""
        self._modules: dict[str, str] = {}
        """The line of each socket's latest module."""
        self._last_words: dict[str, str] = {}
        self._under_way = False
        self._look_s = 0.0

    def __enter__(self) -> Self:
        allow_descriptors(DESCRIPTORS_MIN + PIPES * (1 + len(self._boards)))
        self._insist_on_certificates()
        with writing(self.folder), atomic_file(self.folder / SCENARIO) as file:
            file.write(canonical(self.scenario))
        module = "decmesh.launch.twin_process" if self._lead == TWIN else "plant_server"
        options = ["--spool", str(self.folder / SPOOL), "--progress", *self.plant_options]
        first = self._boards[: len(self.scenario.built_in)]
        commands = {joint: self._command(joint) for joint in first}  # All, or none starts.
        scenario = self.folder / SCENARIO
        self._start(self._lead, our_command(module, *options, scenario=scenario))
        for joint, command in commands.items():
            self._start(joint, command)
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.children.__exit__(kind, error, trace)

    def wait(self) -> int:
        """Wait until the run is over; return the exit code of the plant, or of the twin.

        Raises `RunFailedError` when a board ended before the run began, and the plant does not
        know it.
        """
        self.watch.on_start()
        while (code := self.children.ended(self._lead)) is None:
            self.children.listen(POLL_S)
            now_s = time.monotonic()
            if now_s >= self._look_s:
                self._look_s = now_s + LOOK_EVERY_S
                self._look_at_boards()
        return code

    def _look_at_boards(self) -> None:
        """Find boards that have ended: the plant is informed, or there will be no run."""
        for joint in self._boards:
            code = None if joint in self._reported else self.children.ended(joint)
            if code is None:
                continue
            self._reported.add(joint)
            if not self._under_way:
                self._insist_on_run(joint, code)
            self._report_end(joint, f"its process ended with code {code}")

    def _insist_on_run(self, joint: str, code: int) -> None:
        """A board has ended before the run has begun, or it is over already."""
        patience_s = END_VERDICT_S if code == ExitCode.OK else PLANT_VERDICT_S
        if self.children.wait(self._lead, patience_s) is None and not self._under_way:
            ours = joint not in self.scenario.rig.commands  # Others' codes have other meanings.
            failed = code if ours and code > ExitCode.OK else ExitCode.PEER_LOST
            raise RunFailedError(failed, f"{joint} ended with code {code}")

    def _insist_on_certificates(self) -> None:
        """Find out before anybody waits for somebody who is refused."""
        rig = rig_of(self.scenario)
        for role in [self._lead, *self._boards] if self._lead == PLANT else []:
            trouble = certificate_trouble(rig, role)
            if trouble is not None:
                raise RunFailedError(ExitCode.BAD_INPUT, trouble)

    def _report_end(self, joint: str, why: str) -> None:
        said = self._last_words.get(joint)
        line = why if said is None else f"{why}: {said}"
        self.children.say(PLANT, f"ended {joint} {self._numbers[joint]} {line}")

    def _command(self, joint: str) -> list[str]:
        """How to start the board of a joint. Raises `RunFailedError`."""
        try:
            command = board_command(self.scenario, joint, file=self.folder / SCENARIO)
        except NoProgramError as error:
            raise RunFailedError(ExitCode.BAD_INPUT, str(error)) from error
        return [*command, "--module", self._modules[joint]] if joint in self._modules else command

    def _start(self, name: str, command: Sequence[str]) -> None:
        if self._hosts is not None:
            command = self._hosts.command(name, command)
        lead = name == self._lead
        tell = self.watch.on_line
        if name in self.scenario.rig.commands:

            def tell(line: str) -> None:
                self.watch.on_line(f"{name}: {line}")  # Ours say so themselves.

        def on_error(line: str) -> None:
            self._last_words[name] = line
            tell(line)

        pid = self.children.start(
            name,
            command,
            child_environment(ZENOH_RUNTIME=RUNTIME_THREADS),
            # A controller from outside may print; only the plant has something to say to us.
            on_line=self._obey if lead else tell,
            on_error=tell if lead else on_error,
        )
        roles = (self._lead, *self._boards)
        place(pid, roles.index(name), len(roles))

    def _obey(self, line: str) -> None:
        """Do what the plant says: how far it is, or which board to end or to start."""
        word, argument, *module = line.split()
        if word == "kill":
            self._reported.add(argument)  # It knows.
            if argument in self.children.named:  # The user may have started a module.
                self.children.named[argument].process.kill()
        elif word == "start":
            if module:
                self._modules[argument] = module[0]
            self._start_anew(argument)
        else:
            self.watch.on_tick(int(word))
            self._under_way = True

    def _start_anew(self, joint: str) -> None:
        """Put a new process in the place of one that is gone, or that the plant has given up."""
        self._numbers[joint] += 1
        self._reported.discard(joint)
        try:
            if old := self.children.named.get(joint):
                old.process.kill()  # It may be frozen.
                old.process.wait(STOP_PATIENCE_S)
                self.children.forget(joint)
            self._last_words.pop(joint, None)
            self._start(joint, self._command(joint))
        except (OSError, subprocess.TimeoutExpired) as error:
            self._reported.add(joint)
            why = (
                error.strerror
                if isinstance(error, OSError)
                else "the previous process did not exit"
            )
            self._report_end(joint, f"cannot start a process: {why}")
