"""The check of `decmesh doctor` that measures the realtime rate with short runs of `paper`."""

from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from decmesh.cli.doctor_checks import Check
from decmesh.failure import FailedError
from decmesh.launch.processes import SPOOL, LaunchWatch
from decmesh.launch.run import run
from decmesh.scenario.load import load
from plant_server.spool.spool import PLANT, read_spool
from protocol.process.miss_causes import (
    MISSED_SHARE_MAX,
    Diagnosis,
    diagnose,
    rates_of,
    recorded_load,
)
from protocol.robot.loop_rates import rate_text
from protocol.wire.trace import Mark, Trace
from protocol.wire.trace_differences import decode_trace_message

ABOUT = "realtime rate"
RATES_HZ = (1000.0, 500.0, 250.0, 125.0)
"""`paper` is stable at these, but not at 100 Hz."""
DEFAULT_RATE_HZ = 500.0
TRIALS_MAX = 3
DURATION_S = 1.0


class Trial(NamedTuple):
    """The result of a short run."""

    missed_share: float
    diagnosis: Diagnosis | None


def run_trial(rate_hz: float) -> Trial:
    """Run `paper` at a rate. Raises `FailedError`, `OSError` or `ValueError`."""
    settings = ["run.mode=realtime", f"realtime.rate_hz={rate_hz}", f"run.duration_s={DURATION_S}"]
    scenario = load("paper", [*settings, "rig.name=doctor"])
    with TemporaryDirectory(prefix="decmesh-") as folder:
        lines: list[str] = []
        watch = LaunchWatch(lambda _tick: None, lines.append)
        code = run(scenario, Path(folder), twin=False, watch=watch)
        spool = Path(folder) / SPOOL
        if not spool.exists():
            raise ValueError(": ".join([f"the plant ended with code {code}", *lines[-1:]]))
        records = read_spool(spool).realtime
    lag: dict[str, float] = next((record for board, record in records if board == PLANT), {})
    traces = (decode_trace_message(record) for board, record in records if board != PLANT)
    iterations = [
        iteration
        for trace in traces
        if isinstance(trace, Trace)
        for iteration in trace.lived
        if iteration.slot >= 0
    ]
    if not iterations:
        raise ValueError("the boards did not run")
    skipped = sum(iteration.skipped for iteration in iterations)
    late = sum(bool(iteration.marks & Mark.LATE) for iteration in iterations)
    missed = max((late + skipped) / (len(iterations) + skipped), lag.get("slipped_s", 0.0))
    host = recorded_load(lag)
    diagnosis = host and diagnose(host, rates_of(scenario), lambda _hz: True)  # See `RATES_HZ`.
    return Trial(min(missed, 1.0), diagnosis)


def realtime_rate(trial: Callable[[float], Trial] = run_trial) -> Check:
    """Lower the rate until a run holds it. Only a rate that was held is reported as such."""
    rate_hz, cause = RATES_HZ[0], ""
    for remaining in reversed(range(TRIALS_MAX)):
        try:
            missed_share, diagnosis = trial(rate_hz)
        except (FailedError, OSError, ValueError) as error:
            fix = "run decmesh run paper --realtime for details"
            return Check(ABOUT, "mind", f"not measured: {error}", fix)
        result = f"{rate_text(rate_hz)} Hz, with {missed_share:.1%} of deadlines missed"
        if missed_share <= MISSED_SHARE_MAX:
            if rate_hz >= DEFAULT_RATE_HZ:
                return Check(ABOUT, "ok", f"paper holds {result}")
            fix = f"use --rate {rate_text(rate_hz)} for realtime runs; lockstep is not affected"
            return Check(ABOUT, "mind", f"paper holds {result}{cause}", fix)
        if diagnosis is not None:
            cause = f"; at {rate_text(rate_hz)} Hz, {diagnosis.finding}"
        lower = [rate for rate in RATES_HZ if rate < rate_hz]
        if not lower or not remaining:
            break
        # The default rate is always tried; the last trial follows the suggestion.
        limit_hz = diagnosis.rate_hz if diagnosis and remaining == 1 else None
        rate_hz = next((rate for rate in lower if rate <= (limit_hz or rate)), lower[-1])
    fix = "close other programs or try --realtime-priority; lockstep is not affected"
    return Check(ABOUT, "mind", f"paper does not hold {result}{cause}", fix)
