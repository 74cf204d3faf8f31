"""The terminal table of the fitted interpretations, at most 80 columns wide."""

from collections.abc import Iterator, Sequence

from rich.table import Table

from decmesh.studies.interpretations.run import InterpretationResult, best
from decmesh.studies.interpretations.score import ENERGIES, FIGURES, SHAPE
from decmesh.studies.tables import titled_table
from plant_server.session.record import COMPLETE

HEADINGS = (
    "posture\n°",
    "T_e\ns",
    "w",
    "K_i\n1/s",
    f"Table\nof {FIGURES}",
    f"path\nof {SHAPE}",
    f"energy\nof {ENERGIES}",
)
LEGEND = (
    "The parameters of each interpretation were fitted to the published results.\n"
    "posture: initial shank/thigh/trunk angles. w: gravity weight.\n"
    "Table: overshoots and rise times within 10 % or 0.05 s (below 0.05° for the\n"
    "published KNEE overshoot of 0°). path: CoM path measures that elections reduce.\n"
    "energy: energies within 10 %.\n"
)


def interpretations_table(results: Sequence[InterpretationResult]) -> Table:
    """Tabulate the fitted values of each interpretation and the criteria that it meets."""
    table = titled_table("Criteria met by each interpretation of the paper")
    table.add_column("interpretation", no_wrap=True)
    for heading in HEADINGS:
        table.add_column(heading, justify="right", no_wrap=True)
    best_fit = best(results)
    for result in results:
        table.add_row(*_cells(result), style="bold" if result is best_fit else "")
    return table


def describe_best_fit(result: InterpretationResult) -> str:
    """Describe the best fit, and compare its energies with the published ones."""
    return (
        f"Best fit: {result.name} meets {result.score.met} of {FIGURES + SHAPE + ENERGIES} "
        f"criteria.\nIts energies are {_energy(result.original)} and "
        f"{_energy(result.distributed)} J (published: 196.72 and 68.25 J)."
    )


def _energy(run: dict[str, dict[str, float]]) -> str:
    return f"{run['energy_j']['positive']:.1f}"


def _cells(result: InterpretationResult) -> Iterator[str]:
    values, score = result.values, result.score
    yield result.name
    yield "/".join(f"{angle:g}" for angle in values.posture_deg)
    yield f"{values.period_s:g}"
    yield f"{values.gravity_weight:g}"
    yield f"{values.ki_per_s:g}"
    if any(run["ending"] != COMPLETE for run in (result.original, result.distributed)):
        yield "fell"
        return
    yield from map(str, (score.figures, score.shape, score.energies))
