"""The option `--parts` of `decmesh new`, `import` and `tune`."""

from typing import Annotated, Literal

import typer

PartsName = Literal["ideal", "typical"]
PartsOption = Annotated[
    PartsName,
    typer.Option(
        help="typical adds models of common sensors and motors to the file; ideal adds none."
        " Gains are chosen for both."
    ),
]
