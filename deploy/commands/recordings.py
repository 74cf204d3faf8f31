"""Commands on recordings: replay, recover, export."""

from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from deploy.commands.terminal import JsonOption, print_files, print_json, say, writing
from deploy.progress import ticks_shown
from protocol.process.streams import one_line

if TYPE_CHECKING:
    from plant_server.spool.spool import Spool

RecordingArgument = Annotated[
    Path, typer.Argument(metavar="RECORDING", help="A run's folder, its run.mcap, or a spool.")
]
FileArgument = Annotated[
    Path, typer.Argument(metavar="RECORDING", help="A run's folder, or its run.mcap.")
]
OutOption = Annotated[
    Path | None, typer.Option("--out", help="Folder to write to; default: beside the recording.")
]


class Format(StrEnum):
    """Files that others can read."""

    CSV = "csv"
    NPZ = "npz"
    PARQUET = "parquet"


ControllersOption = Annotated[
    Path | None,
    typer.Option(
        "--controllers",
        metavar="FOLDER",
        help="Execute controllers from outside, by files of the recorded hashes from there.",
    ),
]


def replay(
    recording: RecordingArgument,
    controllers: ControllersOption = None,
    as_json: JsonOption = False,
) -> None:
    """Simulate a recorded run again and compare every value.

    Commands and process failures come from the recording; everything else is
    recomputed. Exit code 1: a value differs. Exit code 22: no value differs,
    but some output could only be taken from the recording. Custom code is
    executed only with --controllers.

    Example: decmesh replay runs/storm-20260101-120000
    """
    # Numpy and the file libraries are slow to import.
    from deploy.recording.custom import RecordedParts, permitted_files  # noqa: PLC0415
    from deploy.recording.files import recording_file  # noqa: PLC0415
    from deploy.recording.spools import read_spool_of  # noqa: PLC0415
    from deploy.recording.verification import verify  # noqa: PLC0415

    file = recording_file(recording)
    spool = read_spool_of(file)
    custom = RecordedParts(spool, permitted_files(spool.scenario, controllers))
    with ticks_shown("replay", spool.scenario) as on_tick:
        result = verify(spool, file, custom, on_tick)
    if result.other_arithmetic:
        say(
            f"the arithmetic fingerprint of {one_line(', '.join(result.other_arithmetic))} differs"
            ' from this machine\'s; record with run.arithmetic = "portable" to replay anywhere'
        )
    if as_json:
        print_json(result.as_json())
    else:
        print(*result.lines(), sep="\n")
    raise typer.Exit(result.exit_code)


def recover(
    recording: RecordingArgument, out_folder: OutOption = None, as_json: JsonOption = False
) -> None:
    """Make run.mcap from what there is of a run that was cut off.

    Executes no code that a recording names.

    Example: decmesh recover runs/storm-20260101-120000
    """
    from deploy.recording.custom import RecordedParts  # noqa: PLC0415 - as above
    from deploy.recording.files import is_mcap  # noqa: PLC0415 - as above
    from deploy.recording.logical_digest import logical_sha256  # noqa: PLC0415 - as above
    from deploy.recording.recovery import places, rescue  # noqa: PLC0415 - as above
    from deploy.recording.spools import read_spool_of  # noqa: PLC0415 - as above

    source, target = places(recording, out_folder)
    spool = read_spool_of(source, whole=False)
    with ticks_shown("recover", spool.scenario) as on_tick, writing(target):
        rescue(spool, target, on_tick, source=source if is_mcap(source) else None)
    if as_json:
        facts = {"file": target, "ticks": spool.ticks[-1].tick + 1, "complete": spool.complete}
        print_json({**facts, "logical_sha256": logical_sha256(spool)})
    else:
        print(f"{target}: {_ticks(spool)}")
        for named in RecordedParts(spool).standing_in:
            print(f"what {named} answered is as recorded: it was not executed")


def export(
    recording: FileArgument,
    to: Annotated[Format, typer.Option("--to", help="Which kind of files.")],
    out_folder: OutOption = None,
    as_json: JsonOption = False,
) -> None:
    """Write ticks, epochs and events as tables, for an analysis of your own.

    Every column is named with its unit; the chapter on recordings explains
    them: deploy/docs/recordings.md.

    Example: decmesh export runs/storm-20260101-120000 --to csv
    """
    from deploy.recording.export import tables, write_tables  # noqa: PLC0415 - as above
    from deploy.recording.files import recording_file  # noqa: PLC0415 - as above
    from deploy.recording.reading import read_recording  # noqa: PLC0415 - as above

    found = read_recording(recording)
    folder = out_folder or recording_file(recording).parent
    with writing(folder):
        files = write_tables(tables(found), folder, to.value)
    if as_json:
        print_json({"files": files})
    else:
        print_files(files)


def _ticks(spool: "Spool") -> str:
    unfinished = "" if spool.complete else "; the recording is incomplete"
    return f"{spool.ticks[-1].tick + 1} ticks{unfinished}"


ALL = (replay, recover, export)
