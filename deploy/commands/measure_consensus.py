"""`decmesh measure consensus`: elections by themselves, on any network, by wire or over the air."""

from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import typer
from rich.table import Table

from deploy.commands.studying import (
    SchedulerOption,
    SweepOutcome,
    run_sweep,
    stop_with_hint,
)
from deploy.commands.terminal import JsonOption, OutOption, fraction, numbers, say, tell
from deploy.failure import FailedError
from deploy.launch import machine
from deploy.launch.folders import new_folder
from deploy.progress import err, progress
from protocol.process.exit_codes import ExitCode
from protocol.process.stopping import StoppedError

if TYPE_CHECKING:
    from deploy.experiments.consensus.network import BatchResult, ConsensusCase

NAME = "measure-consensus"
FAMILIES = "line,ring,tree,random"
BoardsOption = Annotated[
    str, typer.Option(metavar="N,N,…", help="Numbers of boards; ignored for an edge-list file.")
]
GraphOption = Annotated[
    str,
    typer.Option(
        metavar="NAME,FILE,…",
        help="Topologies: line, ring, tree, random, small-world or an edge-list file.",
    ),
]
LossOption = Annotated[
    str, typer.Option(metavar="P,P,…", help="Frame loss probabilities, 0 to 0.9 or 90%.")
]
RoundsOption = Annotated[
    int | None,
    typer.Option(min=1, max=100_000, help="Rounds per election, R. Default: the graph diameter."),
]
ProcessesOption = Annotated[
    bool,
    typer.Option(
        "--processes",
        help="Run one process per board over Zenoh, and also measure wall-clock latency.",
    ),
]
ChannelOption = Annotated[
    Literal["wires", "superposition"],
    typer.Option(
        help="superposition compares a wired line with a radio channel on which all boards"
        " transmit at once."
    ),
]
RangeOption = Annotated[
    str,
    typer.Option("--range", metavar="N,all,…", help="Wireless: radio ranges, in joints."),
]
WeakestOption = Annotated[
    float,
    typer.Option(help="Wireless: smallest channel coefficient, as a fraction of the largest."),
]
NoiseOption = Annotated[
    float,
    typer.Option(help="Wireless: noise on each received sum, as a fraction of full strength."),
]


def consensus(
    boards: BoardsOption = "3,5,10,20,50",
    graph: GraphOption = FAMILIES,
    loss: LossOption = "0,0.1,0.3",
    epochs: Annotated[int, typer.Option(min=1, help="Elections per case.")] = 1000,
    rounds: RoundsOption = None,
    seed: Annotated[
        int, typer.Option(min=0, help="Seed for urgencies, frame loss and random graphs.")
    ] = 1,
    processes: ProcessesOption = False,
    channel: ChannelOption = "wires",
    range_: RangeOption = "1,all",
    weakest: WeakestOption = 0.001,
    noise: NoiseOption = 0.0,
    scheduler: SchedulerOption = None,
    out_folder: OutOption = None,
    as_json: JsonOption = False,
) -> None:
    """Measure consensus rounds, agreement and latency.

    Runs elections with random urgencies and no body. An in-process run can have
    thousands of boards; --processes is limited by cores and memory. To resume
    an interrupted in-process measurement, repeat the command with the same
    --out.

    Example: decmesh measure consensus --boards 3,10,100 --loss 0,0.2
    """
    from deploy.experiments.consensus import over_air  # noqa: PLC0415 - numpy, needed only now
    from deploy.experiments.consensus.run import grid  # noqa: PLC0415 - as above

    sizes = numbers(boards, int, "--boards", "3,5,10")
    losses = numbers(loss, fraction, "--loss", "0,0.1 or 0,10%")
    try:
        if channel == "wires":
            cases = grid(
                graphs=graph.replace(" ", "").split(","),
                boards=sizes,
                losses=losses,
                rounds=rounds,
                epochs=epochs,
                seed=seed,
            )
        else:
            _check_line(graph, processes=processes)
            cases = over_air.air_grid(
                over_air.air(weakest, noise),
                over_air.reaches(range_),
                boards=sizes,
                losses=losses,
                rounds=rounds,
                epochs=epochs,
                seed=seed,
            )
    except ValueError as error:
        raise typer.BadParameter(str(error)) from error
    if processes and scheduler:
        raise typer.BadParameter("--processes cannot be combined with --scheduler")
    _measure(cases, out_folder, scheduler, processes=processes, as_json=as_json)


def _check_line(graph: str, *, processes: bool) -> None:
    """See that nothing is asked of the air that it does not do. Raises ValueError."""
    if graph not in (FAMILIES, "line"):
        raise ValueError(
            f"--graph {graph}: --channel superposition supports only line; use --range to vary"
            " connectivity"
        )
    if processes:
        raise ValueError("--processes cannot be combined with --channel superposition")


def _measure(
    cases: "Sequence[ConsensusCase]",
    out_folder: Path | None,
    scheduler: str | None,
    *,
    processes: bool,
    as_json: bool,
) -> None:
    """Play all cases, and tell what came out."""
    if narrow := [case for case in cases if case.air is None and case.rounds < case.diameter]:
        most, rounds = max(case.diameter for case in narrow), narrow[0].rounds
        say(
            f"--rounds {rounds} is less than the graph diameter, so an election may have several"
            f" winners; use at least {most}"
        )
    if processes:
        cases = _that_fit(cases)
        folder = new_folder(out_folder, NAME)
        played, complete = _in_processes(cases)
    else:
        played, folder, complete = _in_twin(cases, out_folder, scheduler)
    if any(epochs for _, epochs in played):
        _tell_consensus(cases, played, folder, complete=complete, as_json=as_json)
    if not complete:
        done = sum(len(epochs) for _, epochs in played)
        share = f"{done} of {sum(case.epochs for case in cases)} epochs"
        if not processes:
            stop_with_hint(share, folder)
        say(f"{share} completed")
        raise StoppedError


def _that_fit(cases: "Sequence[ConsensusCase]") -> "list[ConsensusCase]":
    """Leave out, and say so, what this machine cannot run as processes."""
    from deploy.experiments.consensus import processes as measure_processes  # noqa: PLC0415 - as above

    most = measure_processes.boards_max()
    large = dict.fromkeys(str(case.boards) for case in cases if case.boards > most)
    if large:
        line = (
            f"{', '.join(large)} boards are too many processes for this machine; the limit is"
            f" {most} ({machine.cores()} cores, {machine.free_memory_mb() or '?'} MB free)"
        )
        if len(large) == len({case.boards for case in cases}):
            raise FailedError(ExitCode.BAD_INPUT, f"{line}; use fewer boards or omit --processes")
        err.print(f"{line}; skipping these cases", highlight=False, soft_wrap=True)
    return [case for case in cases if case.boards <= most]


def _in_twin(
    cases: "Sequence[ConsensusCase]", out_folder: Path | None, scheduler: str | None
) -> "SweepOutcome[BatchResult]":
    from deploy.experiments.consensus import network  # noqa: PLC0415 - as above
    from deploy.experiments.consensus.journal import EPOCH_BATCHES  # noqa: PLC0415 - as above

    return run_sweep(
        EPOCH_BATCHES,
        network.pieces(cases),
        out_folder,
        NAME,
        scheduler,
        cost=lambda batch: batch.epochs * batch.case.boards,
    )


def _in_processes(cases: "Sequence[ConsensusCase]") -> "tuple[list[BatchResult], bool]":
    from deploy.experiments.consensus import processes as measure_processes  # noqa: PLC0415 - as above
    from deploy.experiments.consensus.network import BatchResult  # noqa: PLC0415 - as above

    played = [BatchResult(case, []) for case in cases]
    costs = {case: case.boards * case.period_ticks for case in cases}
    with progress("consensus", sum(costs[case] * case.epochs for case in cases)) as advance:
        try:
            for case, epochs in played:
                with closing(measure_processes.play(case)) as playing:
                    for epoch in playing:
                        epochs.append(epoch)
                        advance(costs[case])
        except StoppedError:
            return played, False
    return played, True


def _tell_consensus(
    cases: "Sequence[ConsensusCase]",
    played: "Sequence[BatchResult]",
    folder: Path,
    *,
    complete: bool,
    as_json: bool,
) -> None:
    from deploy.experiments.consensus import run as measure_consensus  # noqa: PLC0415 - as above
    from deploy.experiments.consensus import table as measure_table  # noqa: PLC0415 - as above
    from deploy.experiments.consensus import theory as measure_theory  # noqa: PLC0415 - as above
    from deploy.experiments.consensus.figure import consensus_figure  # noqa: PLC0415 - as above

    rows = list(measure_consensus.rows(cases, played))
    by_case = measure_consensus.by_case(cases, played)
    beside = [
        line
        for case, epochs in by_case.items()
        if measure_theory.applies(case)
        for line in measure_theory.beside(case, epochs)
    ]

    def write() -> list[Path]:
        measure_consensus.write_csv(rows, folder / measure_consensus.CSV)
        figures = consensus_figure(rows, folder / "consensus")
        return [folder / measure_consensus.CSV, *figures]

    shown: list[Table | str] = [measure_table.rounds_table(rows), measure_table.LEGEND]
    over_air = any(row.weakest for row in rows)
    if over_air:
        shown.append(measure_table.AIR_LEGEND)
    if any(row.wall_ms.p50 is not None for row in rows):
        shown += [measure_table.wall_table(rows), ""]
    if beside and not over_air:
        shown += [measure_table.theory_table(beside), ""]
    facts = {"complete": complete, "cases": rows, "line_of_three": beside}
    tell(facts, shown, write, as_json=as_json)
