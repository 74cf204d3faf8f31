"""The Zenoh sessions of a board over datagrams: one that listens, and one per dialled peer.

Opening a session is the only way to make Zenoh dial at a chosen time. All sessions of a board share
one Zenoh ID, so a peer accepts a new connection only after it has dropped the previous one.
"""

import json
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import zenoh

from module_agent.process.dialler import Dialler, close_session
from module_agent.process.realtime import BoardRealtimeLoop
from protocol.process.stop_signals import restarted_when_stuck
from protocol.wire.datagrams import LEASE_MS, with_single_attempt

CLOSE_S_MAX = 2e-3 * LEASE_MS


class DatagramSessions:
    """Keeps a board connected to the plant and its lower neighbours."""

    def __init__(self, listener: zenoh.Session) -> None:
        self._listener = listener
        self._diallers: dict[int, Dialler] = {}

    def dial(self, loop: BoardRealtimeLoop, session_config: dict[str, Any]) -> None:
        """Start dialling. `session_config` has the board's credentials and transport settings."""
        config, membership = loop.config, loop.membership
        rig, network = membership.rig, membership.network
        peers: list[tuple[int, str, Callable[[zenoh.Session], None]]] = [
            (1 + other, config.neighbour_joints[link], partial(network.attach_link, link))
            for link, other in enumerate(config.neighbours)
            if other < config.index
        ]
        for process, name, attach in [(0, "the plant", network.attach_plant), *peers]:
            self._diallers[process] = Dialler(
                rig.address(process),
                partial(self._connect, session_config, rig.endpoint(process)),
                partial(_hand_over, loop, attach),
                partial(membership.log, f"{name} accepts no connection over UDP; retrying"),
            )
        membership.dial_error = lambda process: self._diallers[process].error

    def _connect(self, config: dict[str, Any], endpoint: str, source: str) -> zenoh.Session:
        attempt = with_single_attempt(config, endpoint, source) | {"id": str(self._listener.zid())}
        return zenoh.open(zenoh.Config.from_json5(json.dumps(attempt)))

    def close(self) -> None:
        """Close all sessions, but wait only until their data has left: a peer may have exited."""
        closers: list[Callable[[], None]] = [each.close for each in self._diallers.values()]
        closers.append(partial(close_session, self._listener))
        threads = [threading.Thread(target=close, name="closing", daemon=True) for close in closers]
        for thread in threads:
            thread.start()
        deadline_s = time.monotonic() + CLOSE_S_MAX
        for thread in threads:
            thread.join(max(0.0, deadline_s - time.monotonic()))


def _hand_over(
    loop: BoardRealtimeLoop, attach: Callable[[zenoh.Session], None], session: zenoh.Session
) -> None:
    """Attach a session between two loop iterations, so that no frame goes to a closed one."""
    attached = threading.Event()

    def declare() -> None:
        with restarted_when_stuck():  # The link of a dialled session has only just come up.
            attach(session)
            loop.membership.request_enrolment()
        attached.set()

    loop.calls.append(declare)
    attached.wait()
