"""A program on a stage: over Zenoh, one process plays its plant and its neighbours to it.

Rule 1: a script is played as it is written, step by step. When a program does something else it is
        left there, for nothing that follows would say more.
Rule 2: what a board says again is not news. It may do so whenever it likes.
Rule 3: nobody waits for what is not due. What a board says all the same is found in the next step.
"""

import json
import os
import signal
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from queue import Empty, Queue
from typing import Any

import zenoh
from msgspec.structs import replace

from decmesh.children import Children
from decmesh.conformance.comparison import Performance
from decmesh.conformance.script import Cue, Input, Reaction, Reply, Script
from decmesh.launch.programs import board_command
from decmesh.launch.rigs import claim
from module_agent.process.network import is_up, publisher
from protocol.process.streams import child_environment
from protocol.robot.scenario import Scenario, Security, canonical, run_id
from protocol.wire import keys
from protocol.wire.enrolment import decode_request
from protocol.wire.frames import End, ProtocolError, encode
from protocol.wire.wiring import RUNTIME_THREADS, plant_session, rig_of

BEGIN_WITHIN_S = 20.0
"""How long a program may take from its start until all its links are up."""
ANSWER_WITHIN_S = 5.0
FROZEN_S = 0.5
LOOK_EVERY_S = 0.02
ENROL, TORQUE, STALLED, NOTHING = range(-4, 0)
"""What has come; from 0 on: a frame for the neighbour on that link."""


def perform(script: Script, command: Sequence[str], folder: Path) -> Performance:
    """Start a program and play a script to it.

    The robot is open: whom a network lets in is not what a board is tried for. Raises OSError,
    `NoPortsError` or `NoProgramError`.
    """
    rig = replace(
        script.scenario.rig, commands={script.joint: tuple(command)}, security=Security.OPEN
    )
    with claim(replace(script.scenario, rig=rig), folder) as scenario:
        file = folder / "scenario.json"
        file.write_bytes(canonical(scenario))
        started = board_command(scenario, script.joint, file=file)
        lines: list[str] = []
        config = _session_config(scenario)
        with zenoh.open(config) as session, Children(lines.append) as children:
            stage = _Stage(session, scenario, script.joint, children)
            environment = child_environment(ZENOH_RUNTIME=RUNTIME_THREADS)
            told = {"on_line": lines.append, "on_error": lines.append}
            children.start(script.joint, started, environment, **told)
            replies = stage.play(script)
            stage.end(run_id(scenario.digest))
        return Performance(replies, tuple(stage.answer_s), lines[-1] if lines else "")


def _session_config(scenario: Scenario) -> zenoh.Config:
    """Return the plant's configuration, with a send timeout that a busy host does not reach.

    The stage sends several frames in a row. Towards a board without the low-latency transport they
    fill Zenoh's send queue, and Zenoh closes the connection if the queue stays full for too long.
    """
    session = plant_session(rig_of(scenario))
    block = session["transport"]["link"]["tx"]["queue"]["congestion_control"]["block"]
    block["wait_before_close"] = round(ANSWER_WITHIN_S * 1e6)
    return zenoh.Config.from_json5(json.dumps(session))


class _Stage:
    """The plant's and the neighbours' ends of one program's connections."""

    def __init__(
        self, session: zenoh.Session, scenario: Scenario, joint: str, children: Children
    ) -> None:
        self._session, self._children, self._joint = session, children, joint
        self._arrived: Queue[tuple[int, Any]] = Queue()
        self._answer: bytes | None = None
        """To requests to be let in; None: there is no answer yet."""
        self._asked = b""
        """The last request that was answered, in this part of the script."""
        self._seen: set[tuple[int, bytes]] = set()
        self._torque = b""
        self._frozen = False
        self.answer_s: list[float] = []
        self._rig = rig_of(scenario).name
        place = scenario.joints.index(joint)
        near = [scenario.joints[other] for other in scenario.near[place]]
        self._links = [publisher(session, keys.link(self._rig, other, joint)) for other in near]
        self._observation = publisher(session, keys.observation(self._rig, joint))
        self._end = publisher(session, keys.end(self._rig))
        hears = {keys.link(self._rig, joint, other): link for link, other in enumerate(near)}
        hears |= {keys.torque(self._rig, joint): TORQUE, keys.stalled(self._rig, joint): STALLED}
        self._declared = [
            *[session.declare_subscriber(key, self._left(kind)) for key, kind in hears.items()],
            session.declare_queryable(keys.ANY_ENROL, self._left(ENROL)),
        ]
        self._token: zenoh.LivelinessToken | None = self._appear()

    def _left(self, kind: int) -> "zenoh.handlers.Callback[Any]":
        put = self._arrived.put
        return zenoh.handlers.Callback(lambda content: put((kind, content)), indirect=False)

    def _appear(self) -> zenoh.LivelinessToken:
        return self._session.liveliness().declare_token(keys.plant_alive(self._rig))

    def play(self, script: Script) -> tuple[Reply, ...]:
        """Play a script as far as the program follows it; what it made of each step."""
        self._wait_for(self._connected, BEGIN_WITHIN_S)
        replies: list[Reply] = []
        for given, due in script.steps:
            replies.append(self._give(given, due.reaction))
            if replies[-1].reaction is not due.reaction:
                break
        return tuple(replies)

    def end(self, run: int) -> None:
        """Let the program go home, if it is still there."""
        self._end.put(encode(End(run, "complete")))
        self._children.wait(self._joint, ANSWER_WITHIN_S)

    def _give(self, one: Input, due: Reaction) -> Reply:
        if one.cue is Cue.ENROL:
            self._let_in(one.frame)
            if due is Reaction.ASKS:
                patience_s = ANSWER_WITHIN_S if self._torque else BEGIN_WITHIN_S
                asks = self._wait_for(self._all_up, patience_s)
                return Reply(Reaction.ASKS, (), self._asked) if asks else self._silence()
        else:
            self._put(one)
        if due is Reaction.BEGINS_ANEW:
            self._answer = None  # The next one is in the script.
        return Reply(due) if due in (Reaction.WAITS, Reaction.IGNORES) else self._reply(due)

    def _put(self, one: Input) -> None:
        match one.cue:
            case Cue.HEAR:
                self._links[one.link].put(one.frame)
            case Cue.OBSERVE:
                self._observation.put(one.frame)
                if self._frozen:
                    time.sleep(FROZEN_S)
                    self._signal(signal.SIGCONT)
            case Cue.END:
                self._end.put(one.frame)
            case Cue.FREEZE:
                self._signal(signal.SIGSTOP)
            case Cue.PLANT_GOES:
                assert self._token is not None
                self._token.undeclare()  # type: ignore[no-untyped-call]
                self._answer = self._token = None
        self._frozen = one.cue is Cue.FREEZE

    def _let_in(self, answer: bytes) -> None:
        """Answer requests so from now on; another plant than before has a token of its own."""
        if self._token is None:
            self._token = self._appear()
        self._answer, self._asked = answer, b""

    def _signal(self, number: int) -> None:
        process = self._children.named[self._joint].process
        with suppress(ProcessLookupError):
            os.killpg(process.pid, number)

    def _connected(self) -> bool:
        """Whether the program hears all that it should."""
        return all(map(is_up, (self._observation, *self._links)))

    def _all_up(self) -> bool:
        """Whether the program has said that all its links are up."""
        with suppress(ProtocolError):
            return decode_request(self._asked).links_up == (1 << len(self._links)) - 1
        return False

    def _wait_for(self, condition: Any, patience_s: float) -> bool:
        """Look at what comes until something is so; tell whether it is."""
        deadline_s = time.monotonic() + patience_s
        while not (so := condition()) and time.monotonic() < deadline_s and not self._gone():
            self._next()
        return bool(so)

    def _gone(self) -> bool:
        return self._children.ended(self._joint) is not None

    def _silence(self) -> Reply:
        return Reply(Reaction.LEAVES if self._gone() else Reaction.WAITS)

    def _reply(self, due: Reaction) -> Reply:
        """See what the program makes of what it was given last."""
        began_s = time.monotonic()
        links: dict[int, bytes] = {}
        torque = b""
        while time.monotonic() < began_s + ANSWER_WITHIN_S:
            kind, payload = self._next()
            if kind == STALLED and due is Reaction.STALLS:
                return Reply(Reaction.STALLS, (), payload)
            if kind == TORQUE and payload == self._torque and due is Reaction.SAYS_AGAIN:
                return Reply(Reaction.SAYS_AGAIN)
            if kind == ENROL and due is Reaction.BEGINS_ANEW and _boots(payload):
                return Reply(Reaction.BEGINS_ANEW)
            if (kind == TORQUE or kind >= 0) and (kind, payload) not in self._seen:
                self._seen.add((kind, payload))
                if kind == TORQUE:
                    torque = payload
                    self.answer_s.append(time.monotonic() - began_s)
                else:
                    links[kind] = payload
            if torque and len(links) == len(self._links):
                self._torque = torque
                return Reply(Reaction.SAYS, tuple(links[link] for link in sorted(links)), torque)
            if kind == NOTHING and self._gone():
                return Reply(Reaction.LEAVES)
        return Reply()

    def _next(self) -> tuple[int, bytes]:
        """Give what has come, and answer requests to be let in."""
        try:
            kind, content = self._arrived.get(timeout=LOOK_EVERY_S)
        except Empty:
            self._children.listen(0.0)
            return NOTHING, b""
        if kind != ENROL:
            return kind, content.payload.to_bytes()
        with content:
            payload: bytes = b"" if content.payload is None else content.payload.to_bytes()
            if self._answer is not None:
                self._asked = payload
                content.reply(content.key_expr, self._answer)
        return kind, payload


def _boots(request: bytes) -> bool:
    """Whether a board asks as if it had just booted."""
    with suppress(ProtocolError):
        return decode_request(request).incarnation == 0
    return False
