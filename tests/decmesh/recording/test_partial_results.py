"""`recover` and `export` on damaged files: nothing intact is lost, and a part is called a part."""

import json
from random import Random

import pytest
from mcap.reader import make_reader

from decmesh.recording.mcap import writer
from decmesh.recording.mcap.records import Opcode
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.verdict.records.follow_up import stored_judging
from plant_server.spool import spool as spool_module
from tests.commands import decmesh
from tests.decmesh.cli.recordings import invoke, truncate, write_spool_file
from tests.decmesh.spools import spool
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow
SHORT = "paper", "run.duration_s=0.1"
LAW = """
class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""


@pytest.fixture
def spool_file(tmp_path, monkeypatch):
    """Return the spool in a run folder, with many chunks."""
    monkeypatch.setattr(spool_module, "CHUNK_BYTES", 2000)
    (tmp_path / "scenario.json").touch()
    return write_spool_file(spool(*SHORT, "bus.kind=can-fd"), tmp_path)


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir() if path.suffix != ".spool"}


@pytest.mark.parametrize("left", ["summary", "recording", "damaged recording"])
def test_ever_shorter_spools_replace_no_result(spool_file, tmp_path, left):
    invoke("recover", tmp_path)
    (tmp_path / ("run.mcap" if left == "summary" else "summary.json")).unlink()
    if left == "damaged recording":
        truncate(tmp_path / "run.mcap", 0.9)
    for name in ("run.recovered.mcap", "run.recovered-2.mcap"):
        before = contents(tmp_path)
        truncate(spool_file, 0.75)
        result = invoke("recover", tmp_path, "--json")
        assert json.loads(result.stdout)["file"] == str(tmp_path / name)
        assert "keeping the existing results" in result.stderr
        assert contents(tmp_path).items() > before.items()


def test_a_spool_without_its_follow_up_replaces_no_recording_that_has_it(tmp_path):
    """The law is custom code, so `recover` cannot simulate the follow-up again."""
    folder = tmp_path / "run"
    (tmp_path / "law.py").write_text(LAW)
    options = "--twin", "--no-mcap", "--duration", "0.3", "--out", folder
    decmesh("run", "paper", "--set", "board.hip.controller=law:Law", *options, cwd=tmp_path)
    invoke("recover", folder)
    assert stored_judging(RecordSource(folder).head.facts).follow_up is not None
    before, path = contents(folder), folder / "run.spool"
    path.write_bytes(path.read_bytes()[:-1])
    assert "run.recovered.mcap: 300 ticks" in invoke("recover", folder).stdout
    assert contents(folder).items() > before.items()


def test_recovering_the_same_part_again_adds_no_file(spool_file, tmp_path):
    truncate(spool_file, 0.75)
    for _ in range(2):
        invoke("recover", tmp_path)
        assert {*contents(tmp_path)} == {"scenario.json", "run.mcap", "summary.json"}


@pytest.mark.parametrize("to", ["csv", "candump"])
def test_an_export_says_that_it_is_partial(spool_file, tmp_path, to):
    def is_partial(*options):
        return "are partial" in invoke("export", tmp_path, "--to", to, *options).stderr

    assert not is_partial()
    truncate(spool_file, 0.75)
    assert is_partial()
    assert not is_partial("--end", "10ms")
    invoke("recover", tmp_path)
    assert is_partial()


def test_any_damage_to_a_chunk_leaves_the_ticks_before_it(tmp_path, monkeypatch):
    monkeypatch.setattr(writer, "CHUNK_BYTES", 100_000)
    write_mcap(spool(*SHORT), path := tmp_path / "run.mcap")
    with path.open("rb") as file:
        chunk = make_reader(file).get_summary().chunk_indexes[2]
    intact, start, rng = path.read_bytes(), chunk.chunk_start_offset, Random(0)
    path.write_bytes(intact[:start])
    expected = collect(RecordSource(path, whole=False)).next_tick
    assert expected > 0
    head_bytes = chunk.chunk_length - chunk.compressed_size
    offsets = [*range(head_bytes), *rng.sample(range(chunk.chunk_length), 5)]
    changes = [(offset, intact[start + offset] ^ 1) for offset in offsets]
    changes += [(0, opcode) for opcode in (0, *Opcode, 0x86)]
    for offset, value in changes:
        damaged = bytearray(intact)
        damaged[start + offset] = value
        path.write_bytes(damaged)
        assert collect(RecordSource(path, whole=False)).next_tick >= expected, (offset, value)
    assert f": {expected} ticks; the recording is incomplete" in invoke("recover", path).stdout
