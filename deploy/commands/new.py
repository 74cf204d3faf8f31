"""The command `decmesh new`: a scenario of a body by segment tables."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated

import typer

from deploy.anthropometry.bodies import BodyError, body, scenario, source_for
from deploy.anthropometry.segments import Source
from deploy.atomic_file import atomic_new
from deploy.commands.studying import studying
from deploy.commands.terminal import JsonOption, out, print_json, writing
from deploy.failure import FailedError
from protocol.process.exit_codes import ExitCode
from protocol.process.stopping import StoppedError

MASS_KG_MAX, STATURE_M_MAX = 1000.0, 10.0
TUNED_BY, TUNING_RUNS = "settling_band_s", 150
DAMPING = "board.{joint}.servo.kd_s=0.01:0.5:x1.05"
"""Where damping is looked for."""


def new(
    mass_kg: Annotated[
        float, typer.Option("--mass", min=1.0, max=MASS_KG_MAX, help="Body mass in kg.")
    ] = 80.0,
    stature_m: Annotated[
        float, typer.Option("--height", min=0.1, max=STATURE_M_MAX, help="Body height in m.")
    ] = 1.80,
    joints: Annotated[
        str,
        typer.Option(
            help="Comma-separated subset of ankle, knee, hip, neck. Omitted joints are rigid."
        ),
    ] = "ankle,knee,hip",
    table: Annotated[
        Source | None,
        typer.Option(
            help="Anthropometric table. Default: winter, or de-leva if the body has a neck."
        ),
    ] = None,
    tune: Annotated[
        bool, typer.Option("--tune", help="Search for the damping with the shortest settling time.")
    ] = False,
    file: Annotated[Path, typer.Option("--out", help="Scenario file to create.")] = Path(
        "body.toml"
    ),
    as_json: JsonOption = False,
) -> None:
    """Create a scenario for a human body of a given mass and height.

    The scenario sets no K_p: each board derives its gains from the mass above
    its joint, as reported by its neighbours.

    Tables: winter is Winter (2009), table 4.1; de-leva is de Leva (1996), table
    4, males.

    Example: decmesh new --mass 80 --height 1.80 --joints ankle,knee,hip,neck
    """
    names = [name.strip() for name in joints.split(",")]
    source = table or source_for(names)
    try:
        links = body(mass_kg, stature_m, names, source)
    except BodyError as error:
        raise FailedError(ExitCode.BAD_INPUT, str(error)) from error
    described = partial(scenario, links, mass_kg=mass_kg, stature_m=stature_m, source=source)
    text = described()
    if tune:
        text = described(damping_s=_damping_s(text, names))
    with writing(file), atomic_new(file) as unfinished:
        unfinished.write_text(text, encoding="utf-8")
    if as_json:
        print_json({"scenario": file, "table": source, "links": [link._asdict() for link in links]})
    else:
        out.print(f"Wrote {file}. Next: decmesh run {file}", highlight=False)


def _damping_s(text: str, joints: Sequence[str]) -> dict[str, float]:
    """K_d/K_p of each joint with which a scenario comes to rest soonest, by a study of it.

    Raises `StoppedError`, and `FailedError` if it never does.
    """
    from deploy.experiments.study import design  # noqa: PLC0415 - scipy, needed only now
    from deploy.experiments.study.optimise import NEVER, least  # noqa: PLC0415 - as above

    ranges = design.searched([design.read(DAMPING.format(joint=joint)) for joint in joints])
    best: dict[str, str] = {}
    rest_s = NEVER
    with TemporaryDirectory(prefix="decmesh-") as place:
        source = Path(place) / "body.toml"
        source.write_text(text, encoding="utf-8")
        study = Path(place) / "study"
        with studying(str(source), [], study, "tuning", runs=TUNING_RUNS) as running:
            best, rest_s = least(TUNED_BY, ranges, running.run, candidates=TUNING_RUNS, seed=1)
    if not running.complete:
        raise StoppedError
    if rest_s >= NEVER:
        raise FailedError(
            ExitCode.FELL,
            "tuning failed: none of the damping values tried made the body settle, so no file was"
            " written; try fewer --joints or omit --tune",
        )
    return {joint: float(value) for joint, value in zip(joints, best.values(), strict=True)}
