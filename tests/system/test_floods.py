"""Storms on a running robot: it goes on, nothing grows, and few lines are told."""

import random
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
import zenoh

from protocol.process.exit_codes import ExitCode
from protocol.wire import keys
from protocol.wire.enrolment import EnrolmentRequest, encode_enrolment
from protocol.wire.frames import VERSION
from protocol.wire.wiring import rig_of
from tests.system.rig import PATIENCE_S, Process, Rig, eventually, said
from tests.system.test_abuse import attacker, wait_until_heard
from tests.system.test_controllers import named

GROWTH_MB_MAX = 60.0
"""What the network brings between two looks; all of a storm would be 300 MB and more."""
WINDOWS_MIN, WINDOWS, WINDOW_S = 3, 12, 1.0
"""Calm and storm in turn; the machine may have other work in any of them, and then has a few more
to show what it can."""
REQUESTS_A_S, FRAMES_A_S = 300, 2000
STANDS = [f"board.{i}.initial_deg=0" for i in range(3)]


def resident_mb(process: Process) -> float:
    return psutil.Process(process.pid).memory_info().rss / 2**20


def tick_of(plant: Process) -> int:
    """As its launcher is told."""
    return int([line for line in said(plant).splitlines() if line[:1].isdigit()][-1].split()[0])


@contextmanager
def storm(blow: Callable[[], None], a_second: float | None) -> Iterator[None]:
    """Do something again and again meanwhile, so many times a second or as often as it goes."""
    over = threading.Event()

    def rage() -> None:
        started_s, count = time.monotonic(), 0
        while not over.is_set():
            blow()
            count += 1
            if a_second is not None:
                over.wait(started_s + count / a_second - time.monotonic())

    thread = threading.Thread(target=rage)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def ticks_a_second(plant: Process) -> float:
    before, started_s = tick_of(plant), time.monotonic()
    time.sleep(WINDOW_S)
    return (tick_of(plant) - before) / (time.monotonic() - started_s)


def test_a_robot_goes_on_through_storms_of_requests_and_rubbish(
    make_rig: Callable[..., Rig],
) -> None:
    """Of a board that is not let in, of a terminal that makes no sense, on the plant's keys."""
    rig = make_rig("run.duration_s=600", *STANDS)
    plant = rig.plant("--progress")
    for joint in rig.scenario.joints:
        rig.board(joint)
    eventually(lambda: len(said(plant).splitlines()) > 5)
    name, dice = rig.scenario.rig.name, random.Random(1)
    shares, sent = list[float](), 0
    with attacker(rig_of(rig.scenario)) as session:
        torques = [keys.torque(name, joint) for joint in rig.scenario.joints]
        wait_until_heard(session, torques)

        def ask() -> None:
            nonlocal sent
            sent += 1
            about = (0, b"x" * 32, dice.getrandbits(62), 0, 0, 1.0, 1.0, 1.0, 1.0)
            request = encode_enrolment(EnrolmentRequest(VERSION, name, "knee", *about))
            session.get(keys.ENROL, zenoh.handlers.RingChannel(1), payload=request, timeout=1.0)

        def blow() -> None:
            session.put(torques[dice.randrange(3)], dice.randbytes(100))

        before_mb = resident_mb(plant)
        while len(shares) < WINDOWS and (len(shares) < WINDOWS_MIN or max(shares) <= 0.5):
            calm = ticks_a_second(plant)
            with storm(ask, REQUESTS_A_S), storm(blow, FRAMES_A_S):
                shares.append(ticks_a_second(plant) / calm)
        grown_mb = resident_mb(plant) - before_mb
    assert max(shares) > 0.5
    assert grown_mb < GROWTH_MB_MAX
    lines = [line for line in said(plant).splitlines() if "rejected a board for knee" in line]
    assert 0 < len(lines) <= 3 * len(shares) < sent / 10


HANGS = """import pathlib, time
        while seen.tick == 50 and not pathlib.Path({go!r}).exists():
            time.sleep(0.01)
        return -50.0 * seen.error_rad"""


def test_what_waits_while_a_controller_hangs_stays_small(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    """Rubbish on each key of its board, by the ten thousand; then the run goes on to its end."""
    go = tmp_path / "go"
    settings = ["run.duration_s=0.3", *STANDS]
    rig = make_rig(*settings, source=named(tmp_path, HANGS.format(go=str(go))))
    plant = rig.plant()
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    knee, name = boards["knee"], rig.scenario.rig.name
    eventually(lambda: "stuck in tick 50" in said(knee))
    before_mb, dice, sent = resident_mb(knee), random.Random(1), 0
    payloads = [dice.randbytes(200) for _ in range(100)]
    with attacker(rig_of(rig.scenario)) as session:
        aims = [keys.observation(name, "knee"), keys.link(name, "hip", "knee")]
        wait_until_heard(session, aims)
        publishers = [session.declare_publisher(aim) for aim in aims]

        def blow() -> None:
            nonlocal sent
            for publisher in publishers:
                publisher.put(payloads[sent % len(payloads)])
            sent += 1

        with storm(blow, None):
            eventually(lambda: sent > 200_000, patience_s=120.0)
        assert resident_mb(knee) - before_mb < GROWTH_MB_MAX
        go.touch()
        codes = [process.wait(PATIENCE_S) for process in (plant, *boards.values())]
    assert codes == [ExitCode.OK] * 4
