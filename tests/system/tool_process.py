"""A generic Zenoh tool: `python tool_process.py BEHAVIOUR SESSIONS CONFIG.json`.

It imports nothing from decmesh, and runs until it is killed. It prints `READY` once it has made its
declarations. A recorder also prints the key and the hexadecimal payload of each frame, and
`CONNECTED` whenever the plant's token appears, which happens again after each disconnection.
It prints `DROPPABLE` for each frame that Zenoh may discard when a queue is full.
"""

import signal
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from threading import Thread

import zenoh

READY, CONNECTED, DROPPABLE = "ready", "connected", "droppable"
PAUSE_S = 0.02
SLOW_S = 0.0008
"""A slow tool's time per frame, which is far more than a robot at full speed leaves it."""
TOKENS = "dec/**/@alive/**"

Connect = Callable[[], zenoh.Session]


def direct(function: Callable[[zenoh.Sample], object]) -> zenoh.handlers.Callback:
    """Run a callback on the receiving thread, so that it delays the reading of the socket."""
    return zenoh.handlers.Callback(function, indirect=False)


def write(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def repeat(action: Callable[[], object]) -> None:
    """Repeat an action on a thread. It fails while its process of the robot is absent."""

    def loop() -> None:
        while True:
            with suppress(zenoh.ZError):
                action()
            time.sleep(PAUSE_S)

    Thread(target=loop, daemon=True).start()


def record(connect: Connect, delay_s: float = 0.0) -> object:
    def on_frame(sample: zenoh.Sample) -> None:
        write(f"{sample.key_expr} {sample.payload.to_bytes().hex()}")
        if sample.congestion_control != zenoh.CongestionControl.BLOCK:
            write(DROPPABLE)
        if delay_s:
            time.sleep(delay_s)

    def on_token(sample: zenoh.Sample) -> None:
        if sample.kind == zenoh.SampleKind.PUT:
            write(CONNECTED)

    session = connect()
    session.declare_subscriber("**", direct(on_frame))
    session.liveliness().declare_subscriber("dec/*/*/plant/@alive", direct(on_token), history=True)
    return session


def never_read(connect: Connect) -> object:
    session = connect()
    return session, session.declare_subscriber("**")


def come_and_go(connect: Connect) -> None:
    def visit() -> None:
        with connect() as session:
            session.declare_subscriber("**", direct(id))
            time.sleep(PAUSE_S)

    repeat(visit)


def query(connect: Connect) -> None:
    session = connect()
    repeat(lambda: [list(session.get(key, timeout=1)) for key in ("**", "@/**", "dec/**")])


def watch_tokens(connect: Connect) -> None:
    session = connect()
    for key in ("**", TOKENS):
        session.liveliness().declare_subscriber(key, direct(id), history=True)
    repeat(lambda: list(session.liveliness().get(TOKENS, timeout=1)))


def serve(connect: Connect, *, stores: bool) -> object:
    """Answer every query, as a storage does, with the newest frame of each matching key."""
    newest: dict[str, bytes] = {}

    def keep(sample: zenoh.Sample) -> None:
        newest[str(sample.key_expr)] = sample.payload.to_bytes()

    def answer(request: zenoh.Query) -> None:
        with request:
            for key, payload in list(newest.items()):
                if request.key_expr.intersects(key):
                    request.reply(key, payload)

    session = connect()
    if stores:
        session.declare_subscriber("**", keep)
    session.declare_queryable("**", answer, complete=True)
    return session


BEHAVIOURS: dict[str, Callable[[Connect], object]] = {
    "record": record,
    "slow": partial(record, delay_s=SLOW_S),
    "unread": never_read,
    "idle": lambda connect: connect(),
    "churn": come_and_go,
    "query": query,
    "tokens": watch_tokens,
    "queryable": partial(serve, stores=False),
    "storage": partial(serve, stores=True),
}
"""Each returns the objects that must stay alive."""


def main(behaviour: str, sessions: str, file: str) -> None:
    def connect() -> zenoh.Session:
        return zenoh.open(zenoh.Config.from_file(file))

    _kept = [BEHAVIOURS[behaviour](connect) for _ in range(int(sessions))]
    write(READY)
    while True:
        signal.pause()


if __name__ == "__main__":
    main(*sys.argv[1:])
