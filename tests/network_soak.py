"""`python -m tests.network_soak --rounds 200`: random network faults on a robot with real hosts.

A round starts a robot, applies two to four overlapping faults and heals them. Every board must
then take part again, and the recording must replay. The seed fixes the mode, the faults and their
timing, but not the kernel's packet loss or scheduling. Needs root, iproute2 and nftables.
"""

import argparse
import random
import signal
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.system.lan import JOINTS, LOCKSTEP, REALTIME, Lan, isolated, unavailable

FAULTS = "power", "cable", "loss", "freeze", "crash", "heal"
PASSED = "passed"


def run_round(seed: int, folder: Path) -> str:
    """Run one round and return its description. Raises `AssertionError`."""
    rng = random.Random(seed)
    mode = rng.choice(["lockstep", "patience", "realtime"])
    security = rng.choice(["mtls", "open"])
    steps = [mode, security]
    lan = Lan(folder, *(REALTIME if mode == "realtime" else LOCKSTEP), security=security)
    with lan.running():
        try:
            lan.start_all(*(["--patience", "1s"] if mode == "patience" else []))
            for step in range(rng.randint(2, 4)):
                fault, host = rng.choice(FAULTS if step else FAULTS[:-1]), rng.choice(JOINTS)
                pause_s = rng.choices([0.05, 0.5, 1.5, 7.0], [6, 6, 6, 1])[0]
                steps.append(f"{fault} {host} {pause_s:g}s")
                _apply(lan, fault, host)
                time.sleep(pause_s)
            for host in rng.sample(JOINTS, len(JOINTS)):
                _apply(lan, "heal", host)
            healed_s = time.monotonic()
            lan.wait_until_healthy()
            steps.append(f"whole after {time.monotonic() - healed_s:.1f}s")
            lan.stop_and_replay()
        except Exception as error:
            error.add_note(", ".join(steps))
            raise
    return ", ".join(steps)


def _apply(lan: Lan, fault: str, host: str) -> None:
    board = lan.boards.get(host)
    if host not in lan.hosts:
        if fault == "heal":
            lan.power_on(host)
            lan.boot(host)
    elif fault == "power":
        lan.power_off(host)
    elif fault == "cable":
        lan.cable(host, plugged=False)
    elif fault == "loss":
        lan.lose(host, 30)
    elif fault == "heal":
        lan.cable(host, plugged=True)
        lan.lose(host, 0)
        (board or lan.boot(host)).send_signal(signal.SIGCONT)
    elif board is not None and fault == "freeze":
        board.send_signal(signal.SIGSTOP)
    elif board is not None:
        board.kill()
        lan.boards.pop(host).wait()


def run_rounds(seeds: list[int]) -> None:
    """Run rounds one after another, under `isolated`."""
    for seed in seeds:
        with TemporaryDirectory() as folder:
            try:
                print(f"{PASSED} seed {seed}: {run_round(seed, Path(folder))}")
            except Exception:  # noqa: BLE001 - report it and continue with the next round
                print(f"FAILED seed {seed}: {traceback.format_exc()}")


def soak(seeds: list[int], jobs: int) -> int:
    """Run rounds on `jobs` separate networks and return how many passed."""

    def job(number: int) -> int:
        passed = 0
        with isolated("tests.network_soak", "run_rounds", seeds[number::jobs]) as process:
            assert process.stdout is not None
            for line in process.stdout:
                print(line, end="", flush=True)
                passed += line.startswith(PASSED)
        return passed

    with ThreadPoolExecutor(jobs) as pool:
        return sum(pool.map(job, range(jobs)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seed", type=int, default=0, help="seed of the first round")
    parser.add_argument("--jobs", type=int, default=2, help="rounds that run at the same time")
    arguments = parser.parse_args()
    if (reason := unavailable()) is not None:
        parser.error(reason)
    seeds = list(range(arguments.seed, arguments.seed + arguments.rounds))
    passed = soak(seeds, arguments.jobs)
    print(f"{passed} of {len(seeds)} rounds passed")
    return 0 if passed == len(seeds) else 1


if __name__ == "__main__":
    sys.exit(main())
