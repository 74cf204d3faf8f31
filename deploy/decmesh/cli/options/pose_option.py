"""The option `--knee-bend` of `decmesh new` and `import`."""

from contextlib import suppress
from typing import Annotated

import typer

BEND_MAX_DEG = 150.0


def _parse_bend(text: str) -> float:
    with suppress(ValueError):
        if 0.0 <= (bend_deg := float(text.removesuffix("deg").removesuffix("°"))) <= BEND_MAX_DEG:
            return bend_deg
    raise typer.BadParameter(
        f"invalid angle {text!r:.40}; expected 0 (straight) to {BEND_MAX_DEG:g} degrees, e.g. 40deg"
    )


KneeBendOption = Annotated[
    float | None,
    typer.Option(
        "--knee-bend",
        parser=_parse_bend,
        metavar="ANGLE",
        help="Stand with the knees bent by this angle, e.g. 40deg; 0 is straight.",
    ),
]
