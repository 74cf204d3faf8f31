"""The options `--legs` and `--others` of `decmesh new` and `import`."""

from importlib.util import find_spec
from typing import Annotated, Literal

import typer

from decmesh.extras import missing_extra
from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode

OthersName = Literal["boards", "rigid"]
LegsOption = Annotated[
    int,
    typer.Option(
        min=1, max=2, help="1 merges both legs into a planar chain; 2 simulates each leg, in 3D."
    ),
]
OthersOption = Annotated[
    OthersName | None,
    typer.Option(
        help="With --legs 2: roll and yaw joints have boards that hold them, or are rigid."
        " Default: boards."
    ),
]


def roll_and_yaw(legs: int, others: OthersName | None) -> OthersName | None:
    """Return the value of `body.others`, or None for one leg. Raises `FailedError`."""
    if legs == 1:
        if others is not None:
            raise FailedError(ExitCode.BAD_INPUT, f"--others {others} needs --legs 2")
        return None
    if find_spec("mujoco") is None:
        raise missing_extra("import", "--legs 2")
    return others or "boards"
