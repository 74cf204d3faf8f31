"""What all commands have in common that run a scenario many times."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from deploy.commands.terminal import say
from deploy.launch.cluster import ClusterCrew
from deploy.launch.workers import Crew, LocalCrew, Result, Work
from deploy.progress import progress
from protocol.process.stopping import StoppedError

if TYPE_CHECKING:
    from deploy.experiments.study.run import Study

SchedulerOption = Annotated[
    str | None,
    typer.Option(
        metavar="ADDRESS",
        help="Run on the Dask cluster with this scheduler, e.g. tcp://10.0.0.1:8786.",
    ),
]


@contextmanager
def studying(
    source: str,
    settings: Sequence[str],
    out_folder: Path | None,
    name: str,
    *,
    runs: int,
    seeds: int = 1,
    further: bool = False,
    summarise: bool = False,
    scheduler: str | None = None,
) -> "Iterator[Study]":
    """Have runs done, and show how far they are; results are for `out_folder`, or a new one.

    A stop ends what is in the context, and no more; `Study.complete` says afterwards whether there
    was one. Raises `ScenarioError` if the scenario cannot be run as it is.
    """
    from deploy.experiments.study.journal import Journal, study_folder  # noqa: PLC0415 - numpy, needed only now
    from deploy.experiments.study.run import Study, play  # noqa: PLC0415 - as above
    from deploy.scenario_file.load import load  # noqa: PLC0415 - as above

    load(source, list(settings))
    with (
        crew_for(partial(play, summarise=summarise), scheduler) as crew,
        Journal(study_folder(out_folder, name)) as journal,
        progress(name, runs * seeds) as advance,
    ):
        if len(journal):
            say(f"{journal.folder} has {len(journal)} runs already; matching runs are reused")
        study = Study(
            source,
            settings,
            journal,
            crew,
            seeds=seeds,
            further=further,
            on_row=lambda _row: advance(1),
        )
        with suppress(StoppedError):
            yield study


def insist_on_end(study: "Study") -> None:
    """End a command that was stopped as such. Raises `StoppedError`."""
    if not study.complete:
        say(
            f"{len(study.rows)} runs completed; to resume, repeat the command with --out"
            f" {study.folder}"
        )
        raise StoppedError


def crew_for(work: Callable[[Work], Result], scheduler: str | None) -> Crew[Work, Result]:
    """The workers of a cluster, or this machine's. Raises `FailedError`."""
    return LocalCrew(work) if scheduler is None else ClusterCrew(work, scheduler)
