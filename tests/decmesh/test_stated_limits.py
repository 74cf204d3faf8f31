"""Every size limit of a scenario: the maximum runs and replays, and one more is rejected."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import msgspec
import pytest

from decmesh.recording.mcap import container, decoding
from decmesh.recording.reading import collect
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.recording.writing import write_recording
from decmesh.scenario.load import RADIO_NEIGHBOURS_MAX, load, resolved
from decmesh.scenario.reading import EXTENDS_MAX, FILE_BYTES_MAX, read_scenario
from decmesh.scenario.schema.board_tables import OVERRUNS_MAX
from decmesh.scenario.settings import put
from decmesh.scenario.stimulus_file import TOTAL_ROWS_MAX
from decmesh.tabular.table_rows import FILE_BYTES_MAX as TABLE_BYTES_MAX
from plant_server.spool import chunks
from plant_server.spool.spool import CHUNK_BYTES, SpoolWriter
from protocol.robot import scenario as scenario_module
from protocol.robot.canonical_json import canonical_json
from protocol.robot.events import DELAY_TICKS_MAX
from protocol.robot.hardware import BOARDS_MAX
from protocol.robot.quorum import VOTERS_MAX
from protocol.robot.scenario import (
    PARAM_LENGTH_MAX,
    PARAMS_MAX,
    SCENARIO_BYTES_MAX,
    SUBSTEPS_MAX,
    TEXT_LENGTH_MAX,
    Scenario,
    ScenarioError,
    canonical,
)
from protocol.robot.sensors import AMOUNT_TICKS_MAX
from protocol.robot.stimuli import SINES_MAX, VALUES_MAX
from protocol.robot.structure import NEIGHBOURS_MAX
from tests.decmesh.spools import run_to_spool

Changes = dict[str, Any]
LONGEST_FLOAT = -1.2345678901234567e-100


def scenario_with(changes: Changes, base: str = "paper") -> Scenario:
    source = read_scenario(base)
    for key, value in ({"run.duration_s": 0.012} | changes).items():
        put(source.tree, key, value)
    return resolved(source)


def assert_runs_and_replays(scenario: Scenario, folder: Path) -> None:
    """Run a scenario from `scenario.json`, write its spool and recording, and replay it."""
    (folder / "scenario.json").write_bytes(canonical(scenario))
    run = run_to_spool(load(str(folder / "scenario.json")))
    with SpoolWriter(folder / "run.spool", scenario, run.facts) as writer:
        for record in run.ticks:
            writer.append(record, None)
        writer.close(run.outcome)
    assert writer.error is None
    spool = RecordSource(folder / "run.spool")
    write_recording(spool, collect(spool), folder / "run.mcap")
    source = RecordSource(folder / "run.mcap")
    assert source.head.complete
    assert source.scenario.digest == scenario.digest
    assert verify(source, RecordedParts(source.head)).difference is None


def event(do: str, **keys: Any) -> Changes:
    return {"event": [{"at_s": 0.0, "do": do, **keys}]}


def tree(boards: int, children: int = 3) -> Changes:
    """Return a body of small segments in which every board has up to `children` children."""
    tables = [
        {
            "joint": f"j{i}",
            "controls": "joint-angle",
            "imu": True,
            "lumped_delay_ms": 8.0,
            "link": {"name": f"s{i}", "mass_kg": 0.1, "length_m": 0.1, "com_m": 0.05},
            **({"parent": f"j{(i - 1) // children}"} if i else {}),
        }
        for i in range(boards)
    ]
    return {"board": tables, "run.duration_s": 0.002, "election.rounds": 40, "run.substeps": 8}


def sines(count: int) -> Changes:
    stimulus = {"kind": "sines", "frequencies_hz": [*range(1, count + 1)], "length_s": 3.0}
    return event("tilt", peak_to_peak_deg=0.01, stimulus=stimulus)


def longest_delay(ticks: int) -> Changes:
    """Return overrides for a lumped delay of `ticks`. Long ticks keep the warm-up short."""
    run = {"run.tick_ms": 100, "run.duration_s": 0.2, "run.substeps": "auto"}
    delays = {"board.*.lumped_delay_ms": 100 * ticks}
    return run | delays | {"election.period_s": 1.0}


LIMITS: dict[str, tuple[int, Callable[[int], Changes]]] = {
    "boards": (BOARDS_MAX, tree),
    "voters": (VOTERS_MAX, lambda n: tree(n) | {"election.protocol": "quorum"}),
    "neighbours": (NEIGHBOURS_MAX, lambda n: tree(n + 1, children=n)),
    "radio-neighbours": (
        RADIO_NEIGHBOURS_MAX,
        lambda n: tree(n + 1) | {"election.medium": "wireless", "election.range": n},
    ),
    "joint-name": (16, lambda n: {"board.2.joint": "j" * n}),
    "segment-name": (16, lambda n: {"board.2.link.name": "s" * n}),
    "rig-name": (16, lambda n: {"rig.name": "r" * n}),
    "description": (TEXT_LENGTH_MAX, lambda n: {"description": "\U0001f9be" * n}),
    "seed": (2**63 - 1, lambda n: {"run.seed": n}),
    "substeps": (SUBSTEPS_MAX, lambda n: {"run.substeps": n}),
    "election-period": (100_000, lambda n: {"election.period_s": n}),
    "lumped-delay": (100, longest_delay),
    "link-delay": (DELAY_TICKS_MAX, lambda n: {"link.delay_ms": n}),
    "hold-ticks": (1000, lambda n: {"board.0.actuator.hold_ticks": n}),
    "encoder-bits": (32, lambda n: {"board.0.sensors.encoder_bits": n}),
    "overruns": (
        OVERRUNS_MAX,
        lambda n: {"board.1.clock.overrun_at_s": [i / 500 for i in range(1, n + 1)]},
    ),
    "sensor-delay": (
        AMOUNT_TICKS_MAX,
        lambda n: event("sensor", joint="knee", fault="delayed", delay_ms=n),
    ),
    "push-duration": (10_000, lambda n: event("push", segment="trunk", force_n=1, duration_s=n)),
    "sines": (SINES_MAX, sines),
    "prts-cycles": (
        10_000,
        lambda n: event("tilt", peak_to_peak_deg=1, stimulus={"kind": "prts", "cycles": n}),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LIMITS)
def test_the_maximum_runs_and_one_more_is_rejected(tmp_path: Path, name: str) -> None:
    limit, changes = LIMITS[name]
    with pytest.raises(ScenarioError):
        scenario_with(changes(limit + 1))
    assert_runs_and_replays(scenario_with(changes(limit)), tmp_path)


def stimulus_file(folder: Path, rows: int, *, head: str = "time_ms,tilt_deg\n") -> Changes:
    path = folder / f"{rows}.csv"
    path.write_text(head + "".join(f"{i},{i % 701 / 7000:.6f}\n" for i in range(rows)))
    return {"at_s": 0.0, "do": "tilt", "stimulus": {"kind": "file", "file": str(path)}}


@pytest.fixture
def _serialised_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Reuse the JSON of equal tables. Formatting millions of floats takes seconds each time."""
    known: dict[bytes, bytes] = {}

    def serialise(tables: dict[str, Any]) -> bytes:
        key = msgspec.msgpack.encode(tables, order="sorted")
        if key not in known:
            known[key] = canonical_json(tables)
        return known[key]

    for module in (scenario_module, decoding):
        monkeypatch.setattr(module, "canonical_json", serialise)


@pytest.mark.slow
@pytest.mark.usefixtures("_serialised_once")
def test_stimulus_length_and_file_size_limits(tmp_path: Path) -> None:
    longest = stimulus_file(tmp_path, VALUES_MAX, head="time_ms,tilt_deg\nms,deg\n")
    path = Path(longest["stimulus"]["file"])
    content = path.read_bytes()
    path.write_bytes(content.ljust(TABLE_BYTES_MAX))
    assert_runs_and_replays(scenario_with({"event": [longest]}), tmp_path)
    path.write_bytes(content.ljust(TABLE_BYTES_MAX + 1))
    with pytest.raises(ScenarioError, match="16 MiB"):
        scenario_with({"event": [longest]})
    with pytest.raises(ScenarioError, match="200,000 rows"):
        scenario_with({"event": [stimulus_file(tmp_path, VALUES_MAX + 1)]})


@pytest.mark.slow
@pytest.mark.usefixtures("_serialised_once")
def test_total_stimulus_row_limit(tmp_path: Path) -> None:
    """The repetition also makes the scenario compress like a decompression bomb."""
    events = [stimulus_file(tmp_path, VALUES_MAX)] * (TOTAL_ROWS_MAX // VALUES_MAX)
    with pytest.raises(ScenarioError, match="2,000,002 rows"):
        scenario_with({"event": [*events, stimulus_file(tmp_path, 2)]})
    assert_runs_and_replays(scenario_with({"event": events}), tmp_path)


def test_the_limits_of_the_readers_cover_those_of_the_writers() -> None:
    assert TOTAL_ROWS_MAX * len(f"{LONGEST_FLOAT},") < SCENARIO_BYTES_MAX
    assert SCENARIO_BYTES_MAX + 2 * CHUNK_BYTES < chunks.CHUNK_BYTES_MAX
    assert 1.5 * SCENARIO_BYTES_MAX < container.CHUNK_BYTES_MAX


def test_a_scenario_beyond_its_size_limit_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    size = len(canonical(load("paper")))
    monkeypatch.setattr(scenario_module, "SCENARIO_BYTES_MAX", size)
    load("paper")
    monkeypatch.setattr(scenario_module, "SCENARIO_BYTES_MAX", size - 1)
    with pytest.raises(ScenarioError, match=f"{size:,} bytes"):
        load("paper")


def params(count: int = PARAMS_MAX, length: int = PARAM_LENGTH_MAX, name: int = 64) -> Changes:
    return {f"p{i}".ljust(name, "x"): [LONGEST_FLOAT] * length for i in range(count)}


@pytest.mark.slow
def test_params_size_limits(tmp_path: Path) -> None:
    (tmp_path / "anything.py").write_text(
        "class Servo:\n"
        "    def __init__(self, config, **params): pass\n"
        "    def torque_nm(self, seen): return 0.0\n"
    )
    base = tmp_path / "base.toml"
    base.write_text('extends = "paper"\ncontroller = "anything:Servo"\n')
    for beyond in (params(PARAMS_MAX + 1), params(length=PARAM_LENGTH_MAX + 1), params(name=65)):
        with pytest.raises(ScenarioError, match="params"):
            scenario_with({"params": beyond}, str(base))
    assert_runs_and_replays(scenario_with({"params": params()}, str(base)), tmp_path)


@pytest.mark.slow
def test_file_size_and_extends_depth_limits(tmp_path: Path) -> None:
    base = "paper"
    for level in range(1, EXTENDS_MAX + 2):
        (tmp_path / f"{level}.toml").write_text(f'extends = "{base}"\n')
        base = f"{level}.toml"
    with pytest.raises(ScenarioError, match="extends"):
        load(str(tmp_path / base))
    top = tmp_path / f"{EXTENDS_MAX}.toml"
    event_table = '[[event]]\nat_s = 0.0\ndo = "reference"\njoint = "hip"\nreference_deg = 1.0\n'
    text = top.read_text() + 1000 * event_table + "#"
    top.write_text(text.ljust(FILE_BYTES_MAX + 1, "#"))
    with pytest.raises(ScenarioError, match="4 MiB"):
        load(str(top))
    top.write_text(text.ljust(FILE_BYTES_MAX, "#"))
    assert_runs_and_replays(scenario_with({}, str(top)), tmp_path)
