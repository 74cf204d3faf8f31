"""Tests that a flooded robot keeps running, with bounded memory and few log lines."""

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
from tests.system.custom_code.test_controllers import scenario_with_servo
from tests.system.rig import TIMEOUT_S, Process, Rig, eventually, output_of
from tests.system.security.test_abuse import attacker, wait_for_subscribers

GROWTH_MB_MAX = 60.0
"""Allows for the data that arrives between two queue checks. A whole flood is over 300 MB."""
WINDOWS_MIN, WINDOWS, WINDOW_S = 3, 12, 1.0
"""Quiet and flooded windows alternate.

Other load may slow any window, so the test adds windows until one shows the required rate.
"""
REQUESTS_PER_S, FRAMES_PER_S = 300, 2000
HUNG_FRAMES_PER_S = 20_000
"""The data between two queue checks grows with the rate, which must not depend on the host."""
UPRIGHT = [f"board.{i}.initial_deg=0" for i in range(3)]


def resident_mb(process: Process) -> float:
    return psutil.Process(process.pid).memory_info().rss / 2**20


def tick_of(plant: Process) -> int:
    """Return the last tick in the plant's progress output."""
    return int(
        [line for line in output_of(plant).splitlines() if line[:1].isdigit()][-1].split()[0]
    )


@contextmanager
def flood(send: Callable[[], None], rate_hz: float | None) -> Iterator[None]:
    """Call `send` repeatedly in a thread: `rate_hz` times per second, or at full speed if None."""
    stop = threading.Event()

    def loop() -> None:
        started_s, count = time.monotonic(), 0
        while not stop.is_set():
            send()
            count += 1
            if rate_hz is not None:
                stop.wait(started_s + count / rate_hz - time.monotonic())

    thread = threading.Thread(target=loop)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def ticks_per_s(plant: Process) -> float:
    before, started_s = tick_of(plant), time.monotonic()
    time.sleep(WINDOW_S)
    eventually(lambda: tick_of(plant) > before)  # A stall may last for a whole window.
    return (tick_of(plant) - before) / (time.monotonic() - started_s)


def test_robot_keeps_running_under_floods_of_requests_and_garbage(
    make_rig: Callable[..., Rig],
) -> None:
    """The plant is flooded with invalid enrolment requests and garbage torque frames."""
    rig = make_rig("run.duration_s=600", *UPRIGHT)
    plant = rig.plant("--progress")
    for joint in rig.scenario.joints:
        rig.board(joint)
    eventually(lambda: len(output_of(plant).splitlines()) > 5)
    name, rng = rig.scenario.rig.name, random.Random(1)
    shares, sent = list[float](), 0
    with attacker(rig_of(rig.scenario)) as session:
        torques = [keys.torque(name, joint) for joint in rig.scenario.joints]
        wait_for_subscribers(session, torques)

        def request_enrolment() -> None:
            nonlocal sent
            sent += 1
            fields = (0, b"x" * 32, rng.getrandbits(62), 0, 0, 1.0, 1.0, 1.0, 1.0)
            request = encode_enrolment(EnrolmentRequest(VERSION, name, "knee", *fields))
            session.get(keys.ENROL, zenoh.handlers.RingChannel(1), payload=request, timeout=1.0)

        def send_garbage() -> None:
            session.put(torques[rng.randrange(3)], rng.randbytes(100))

        before_mb = resident_mb(plant)
        while len(shares) < WINDOWS and (len(shares) < WINDOWS_MIN or max(shares) <= 0.5):
            quiet_rate = ticks_per_s(plant)
            with flood(request_enrolment, REQUESTS_PER_S), flood(send_garbage, FRAMES_PER_S):
                shares.append(ticks_per_s(plant) / quiet_rate)
        grown_mb = resident_mb(plant) - before_mb
    assert max(shares) > 0.5
    assert grown_mb < GROWTH_MB_MAX
    lines = [line for line in output_of(plant).splitlines() if "rejected a board for knee" in line]
    assert 0 < len(lines) <= 3 * len(shares) < sent / 10


HANGS = """import pathlib, time
        while seen.tick == 50 and not pathlib.Path({go!r}).exists():
            time.sleep(0.01)
        return -50.0 * seen.error_rad"""


def test_receive_queue_stays_bounded_while_a_controller_hangs(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    """The board's observation and link keys are flooded, and the run then completes."""
    go = tmp_path / "go"
    settings = ["run.duration_s=0.3", *UPRIGHT]
    rig = make_rig(*settings, source=scenario_with_servo(tmp_path, HANGS.format(go=str(go))))
    plant = rig.plant()
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    knee, name = boards["knee"], rig.scenario.rig.name
    eventually(lambda: "stuck in tick 50" in output_of(knee))
    before_mb, rng, sent = resident_mb(knee), random.Random(1), 0
    payloads = [rng.randbytes(200) for _ in range(100)]
    with attacker(rig_of(rig.scenario)) as session:
        targets = [keys.observation(name, "knee"), keys.link(name, "hip", "knee")]
        wait_for_subscribers(session, targets)
        publishers = [session.declare_publisher(target) for target in targets]

        def send_garbage() -> None:
            nonlocal sent
            for publisher in publishers:
                publisher.put(payloads[sent % len(payloads)])
            sent += 1

        with flood(send_garbage, HUNG_FRAMES_PER_S):
            eventually(lambda: sent > 200_000, timeout_s=120.0)
        assert resident_mb(knee) - before_mb < GROWTH_MB_MAX
        go.touch()
        codes = [process.wait(TIMEOUT_S) for process in (plant, *boards.values())]
    assert codes == [ExitCode.OK] * 4
