"""A copy by an MCAP tool gives the verdict of the original, or is rejected."""

import re

import pytest
from mcap.reader import make_reader
from mcap.writer import Writer

import decmesh
from decmesh.recording.files import UnreadableError
from decmesh.recording.mcap.log_time import log_time_ns
from decmesh.recording.mcap.reader import COUNTS
from decmesh.recording.mcap.seal import SEAL, is_sealed
from protocol.process.exit_codes import ExitCode
from tests.decmesh.cli.recordings import invoke
from tests.decmesh.spools import realtime_spool
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow
RANGES = [{}, {"start_s": 0.1}, {"end_s": 0.25}]


def by_time(rows):
    return sorted(rows, key=lambda row: row[2].log_time)


def by_topic(rows):
    return sorted(rows, key=lambda row: row[1].topic)


def without(pattern):
    return lambda rows: [row for row in rows if not re.fullmatch(pattern, row[1].topic)]


def copied(source, folder, arrange, omitted=()):
    """Copy a recording with its header and metadata, and with all checksums valid."""
    target = folder / "copy.mcap"
    with source.open("rb") as old, target.open("wb") as new:
        reader, writer, numbers = make_reader(old), Writer(new, enable_data_crcs=True), {}
        writer.start(library=reader.get_header().library)
        for record in reader.iter_metadata():
            if record.name not in omitted:
                writer.add_metadata(record.name, record.metadata)
        for schema, channel, message in arrange([*reader.iter_messages(log_time_order=False)]):
            if channel.id not in numbers:
                number = writer.register_schema(schema.name, schema.encoding, schema.data)
                numbers[channel.id] = writer.register_channel(channel.topic, "json", number)
            writer.add_message(numbers[channel.id], message.log_time, message.data, 0)
        writer.finish()
    return target


@pytest.fixture(scope="module")
def failed(tmp_path_factory):
    """Return the recording of a run that fails all its elections."""
    folder = tmp_path_factory.mktemp("failed") / "run"
    settings = {"run.duration_s": 1.0, "link.delay_ms": 2.0}
    assert decmesh.run("paper", set=settings).save(folder)
    assert decmesh.load(folder).status == "fail"
    return folder / "run.mcap"


def test_only_the_original_is_sealed(failed, tmp_path):
    assert is_sealed(failed)
    assert not is_sealed(copied(failed, tmp_path, list))


@pytest.mark.parametrize("arrange", [list, by_time, without("/(tf|scene|log|.*/link/.*)")])
def test_a_harmless_copy_has_the_results_of_the_original(failed, tmp_path, arrange):
    copy = copied(failed, tmp_path, arrange)
    for times in RANGES:
        expected, actual = (decmesh.load(path, **times).summary for path in (failed, copy))
        for key in ("status", "ticks", "logical_sha256", "consensus"):
            assert actual[key] == expected[key]


@pytest.mark.parametrize("omitted", [(), (COUNTS, SEAL)], ids=["counts", "hash only"])
@pytest.mark.parametrize(
    "arrange",
    [by_topic, without("/knee/.*"), without("/(ankle|knee|hip)/.*"), without("/outcome")],
)
def test_an_altered_copy_is_rejected_for_any_time_range(failed, tmp_path, arrange, omitted):
    copy = copied(failed, tmp_path, arrange, omitted)
    for times in RANGES:
        with pytest.raises(decmesh.FailedError, match=r"use the original$"):
            decmesh.load(copy, **times)


@pytest.mark.parametrize(
    "argv",
    [
        ("report",),
        ("report", "--start", "0.1s"),
        ("export", "--end", "0.1s"),
        ("export", "--to", "candump"),
        ("log",),
        ("log", "--frames", "--end", "0.1s"),
        ("recover",),
        ("save",),
        ("explain",),
    ],
    ids=" ".join,
)
def test_each_command_rejects_an_altered_copy_and_writes_nothing(failed, tmp_path, argv):
    copy = copied(failed, tmp_path, without("/knee/.*"))
    with pytest.raises(UnreadableError, match=r"on /knee/torque; use the original$") as caught:
        invoke(argv[0], copy, *argv[1:])
    assert caught.value.code == ExitCode.BAD_INPUT
    assert [*tmp_path.iterdir()] == [copy]


def test_a_realtime_copy_needs_its_traces_although_they_are_not_hashed(tmp_path):
    write_mcap(realtime_spool(), original := tmp_path / "run.mcap")
    expected = decmesh.load(original).summary["realtime"]
    assert decmesh.load(copied(original, tmp_path, by_time)).summary["realtime"] == expected
    for arrange in (by_topic, without("/knee/turn")):
        with pytest.raises(UnreadableError, match=r"use the original$"):
            decmesh.load(copied(original, tmp_path, arrange))


def test_a_shortened_copy_opens_only_through_recover(failed, tmp_path):
    end_ns = log_time_ns(300, 0.001)
    copy = copied(failed, tmp_path, lambda rows: [row for row in rows if row[2].log_time < end_ns])
    with pytest.raises(UnreadableError, match=r"only 300 of its 1000 ticks.*decmesh recover"):
        decmesh.load(copy)
    assert "300 ticks; the recording is incomplete" in invoke("recover", copy).stdout
    assert decmesh.load(tmp_path / "copy.recovered.mcap").ending == "cut off"


@pytest.mark.parametrize("argv", [("export",), ("log", "--frames")], ids=" ".join)
def test_removed_link_frames_are_not_listed_as_unsent(failed, tmp_path, argv):
    copy = copied(failed, tmp_path, without("/hip/link/knee"))
    with pytest.raises(UnreadableError, match="on /hip/link/knee"):
        invoke(argv[0], copy, *argv[1:])
