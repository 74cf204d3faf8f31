"""The gains that tuning may change, and their place in a scenario file."""

from collections.abc import Collection, Iterator, Sequence
from copy import deepcopy
from typing import Any, Literal, NamedTuple, get_args

from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.schema.tables import ServoTable
from protocol.robot.scenario import Scenario

Kind = Literal["damping", "gain", "gravity"]
KINDS: tuple[Kind, ...] = get_args(Kind)
Values = tuple[float, ...]
"""One value for each `Gain` of a search."""

DAMPING_RANGE_S = (0.002, 1.0)
"""Searched range of K_d/K_p."""
G_SERVO_RANGE = (0.25, 3.0)
GRAVITY_WEIGHT_RANGE = (0.0, 1.0)
GRAVITY_STEP = 0.2
"""Change of `gravity_weight` in a full step. The other gains double or halve."""


class Gain(NamedTuple):
    """One servo key of one board or, without a board, one key of `[body]`."""

    board: int | None
    joint: str
    kind: Kind
    key: str
    start: float
    low: float
    high: float

    @property
    def path(self) -> str:
        """The full key, as for `--set`."""
        return f"body.{self.key}" if self.board is None else f"board.{self.joint}.servo.{self.key}"

    def stepped(self, value: float, step: float) -> float:
        """Move a value by a signed step, within the range and to three significant digits."""
        moved = value + GRAVITY_STEP * step if self.kind == "gravity" else value * 2.0**step
        if self.kind == "damping" and value == 0.0 and step > 0.0:
            moved = self.high / 8.0  # Zero cannot be scaled.
        low, high = min(self.low, self.start), max(self.high, self.start)
        return min(max(float(f"{round(moved, 9):.3g}"), low), high)


def tunable_gains(tree: dict[str, Any], kinds: Collection[Kind]) -> list[Gain]:
    """List the gains of these kinds in the tables of a valid scenario."""
    return [
        gain
        for index, board in enumerate(tree["board"])
        for gain in _board_gains(index, board["joint"], ServoTable(**board.get("servo", {})))
        if gain.kind in kinds
    ]


def _board_gains(board: int, joint: str, servo: ServoTable) -> Iterator[Gain]:
    if servo.kd_nm_s_rad is None:
        yield Gain(board, joint, "damping", "kd_s", servo.kd_s, *DAMPING_RANGE_S)
    else:
        low, high = (float(f"{(servo.kp_nm_rad or 0.0) * end:.3g}") for end in DAMPING_RANGE_S)
        yield Gain(board, joint, "damping", "kd_nm_s_rad", servo.kd_nm_s_rad, low, high)
    yield Gain(board, joint, "gain", "g_servo", servo.g_servo, *G_SERVO_RANGE)
    yield Gain(
        board, joint, "gravity", "gravity_weight", servo.gravity_weight, *GRAVITY_WEIGHT_RANGE
    )


def changed_gains(gains: Sequence[Gain], values: Values) -> list[tuple[Gain, float]]:
    """Return each gain whose value differs from its start, with that value."""
    return [(gain, value) for gain, value in zip(gains, values, strict=True) if value != gain.start]


def tree_with(tree: dict[str, Any], gains: Sequence[Gain], values: Values) -> dict[str, Any]:
    """Return a copy of a scenario's tables with the changed values written in."""
    copy = deepcopy(tree)
    for gain, value in changed_gains(gains, values):
        if gain.board is None:
            copy["body"][gain.key] = value
        else:
            board = copy["board"][gain.board]
            board["servo"] = {**board.get("servo", {}), gain.key: value}  # --set shares tables.
    return copy


def scenario_with(source: WrittenScenario, gains: Sequence[Gain], values: Values) -> Scenario:
    """Resolve a scenario whose controllers were already checked. Raises `ScenarioError`."""
    changed = source._replace(tree=tree_with(source.tree, gains, values))
    return resolved(changed, may_import=lambda _source: False)
