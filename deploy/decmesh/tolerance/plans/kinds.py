"""The kinds of faults that a search can add to a scenario, with one record for each.

Other modules ask a record for a property, and never compare the name of a kind. No field has a
default, and code that depends on a field with named values uses an exhaustive `match`, so mypy
reports whatever a new kind, part or value leaves open.

Names seed the searches and are stored in results and journals, so they must not change.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple, assert_never

Value = Literal["none", "fault type", "period", "loss", "delay", "shift", "share", "force"]
"""The meaning of `Fault.value`. Periods and delays are in ticks, a loss is a probability, a shift
is in the unit of its sensor's scenario key, and a share is that of the torque limit."""
Scope = Literal["each", "each direction", "all", "each and all"]
"""The targets of a link fault: single links, their directions, or all links at once."""


@dataclass(frozen=True, kw_only=True)
class Part:
    """The properties that all faults of one type of part share."""

    name: Literal["link", "board", "sensor", "motor", "segment"]
    is_protected: bool
    """Whether a fault is marked so that no `heal` or `ok` of the scenario can end it."""
    has_ending_command: bool
    """Whether a second command, such as a heal, ends a fault. Others contain their duration."""
    removes_board: bool
    """Whether the board is absent during a fault, and starts up afterwards."""
    disturbs: bool
    """Whether a fault can move a body at rest. Others only take something from its control."""
    lengthens_follow_up: bool
    """Whether a lasting fault needs the follow-up of a lost motor or board."""


LINK = Part(
    name="link",
    is_protected=True,
    has_ending_command=True,
    removes_board=False,
    disturbs=False,
    lengthens_follow_up=False,
)
BOARD = Part(
    name="board",
    is_protected=False,
    has_ending_command=True,
    removes_board=True,
    disturbs=False,
    lengthens_follow_up=True,
)
SENSOR = Part(
    name="sensor",
    is_protected=True,
    has_ending_command=False,
    removes_board=False,
    disturbs=True,
    lengthens_follow_up=False,
)
MOTOR = Part(
    name="motor",
    is_protected=True,
    has_ending_command=False,
    removes_board=False,
    disturbs=False,
    lengthens_follow_up=True,
)
SEGMENT = Part(
    name="segment",
    is_protected=False,
    has_ending_command=False,
    removes_board=False,
    disturbs=True,
    lengthens_follow_up=False,
)


@dataclass(frozen=True, kw_only=True)
class FaultTraits:
    """One kind of fault that has a start time."""

    part: Part
    scope: Scope
    """`each` for every part but a link."""
    value: Value
    row: Literal["basic", "further", "none"]
    """Its rows in the tolerance table. The basic ones have priority in the budget, and `--strict`
    judges them, so a new basic row would change the exit codes of existing commands."""
    cuts: bool
    """Whether a link delivers nothing."""
    in_rounds: bool
    """Whether it can take a vote or a board out of an election that is under way."""
    event: Mapping[str, str | bool]
    """The constant keys of its `[[event]]` table."""
    description: str
    """A template with the fields `name`, `value` and, for a force, `direction`."""
    listed_as: str | None
    """Its name in the list of untested faults; None if its value is listed."""

    @property
    def is_basic(self) -> bool:
        """Whether it has basic rows in the tolerance table."""
        return self.row == "basic"

    @property
    def is_swap(self) -> bool:
        """Whether it takes a board away, so that its row has a safe duration and a recovery."""
        return self.part.removes_board

    @property
    def is_directed(self) -> bool:
        """Whether it hits one direction of a link."""
        return self.scope == "each direction"

    @property
    def has_one_target(self) -> bool:
        """Whether its only target is all links at once."""
        return self.scope == "all"

    @property
    def repeats(self) -> bool:
        """Whether it acts only in the first half of each period."""
        return self.value == "period"

    @property
    def is_force(self) -> bool:
        """Whether it is a push, which has a fixed duration and must end within the scenario."""
        return self.value == "force"

    @property
    def needs_torque_limit(self) -> bool:
        """Whether its effect depends on the torque limit of a motor."""
        return self.value == "share"

    @property
    def has_size(self) -> bool:
        """Whether a claim limits its value, and not its duration."""
        match self.value:
            case "loss" | "delay" | "shift" | "share" | "force":
                return True
            case "none" | "fault type" | "period":
                return False
            case _:
                assert_never(self.value)

    @property
    def is_signed(self) -> bool:
        """Whether its value can be positive or negative."""
        match self.value:
            case "shift" | "force":
                return True
            case "none" | "fault type" | "period" | "loss" | "delay" | "share":
                return False
            case _:
                assert_never(self.value)


# fmt: off
FAULT_KINDS = {
    "motor-off": FaultTraits(
        part=MOTOR, scope="each", value="none", row="further", cuts=False, in_rounds=False,
        event={"do": "motor", "fault": "off"},
        description="motor-off {name}", listed_as="off",
    ),
    "motor-stuck": FaultTraits(
        part=MOTOR, scope="each", value="none", row="further", cuts=False, in_rounds=False,
        event={"do": "motor", "fault": "stuck"},
        description="motor-stuck {name}", listed_as="stuck",
    ),
    "motor-weak": FaultTraits(
        part=MOTOR, scope="each", value="share", row="none", cuts=False, in_rounds=False,
        event={"do": "motor", "fault": "weak"},
        description="{name} motor at {value} of its torque limit", listed_as="weak",
    ),
    "motor-jammed": FaultTraits(
        part=MOTOR, scope="each", value="none", row="none", cuts=False, in_rounds=False,
        event={"do": "motor", "fault": "jammed"},
        description="motor-jammed {name}", listed_as="jammed",
    ),
    "cut": FaultTraits(
        part=LINK, scope="each", value="none", row="basic", cuts=True, in_rounds=True,
        event={"do": "cut"},
        description="cut {name}", listed_as="cut",
    ),
    "one-way": FaultTraits(
        part=LINK, scope="each direction", value="none", row="basic", cuts=True, in_rounds=True,
        event={"do": "cut", "one_way": True},
        description="cut {name} one way", listed_as="one-way",
    ),
    "cut-all": FaultTraits(
        part=LINK, scope="all", value="none", row="further", cuts=True, in_rounds=True,
        event={"do": "cut"},
        description="cut {name}", listed_as="cut-all",
    ),
    "flap": FaultTraits(
        part=LINK, scope="each", value="period", row="further", cuts=True, in_rounds=True,
        event={"do": "cut"},
        description="{name} flaps every {value}", listed_as="flap",
    ),
    "loss": FaultTraits(
        part=LINK, scope="each", value="loss", row="none", cuts=False, in_rounds=False,
        event={"do": "faults"},
        description="{value} loss on {name}", listed_as="loss",
    ),
    "delay": FaultTraits(
        part=LINK, scope="each and all", value="delay", row="none", cuts=False, in_rounds=True,
        event={"do": "faults"},
        description="{value} delay on {name}", listed_as="delay",
    ),
    "unplug": FaultTraits(
        part=BOARD, scope="each", value="none", row="basic", cuts=False, in_rounds=True,
        event={"do": "unplug"},
        description="unplug {name}", listed_as="unplug",
    ),
    "sensor": FaultTraits(
        part=SENSOR, scope="each", value="fault type", row="basic", cuts=False, in_rounds=True,
        event={"do": "sensor"},
        description="{name} {value}", listed_as=None,
    ),
    "offset": FaultTraits(
        part=SENSOR, scope="each", value="shift", row="none", cuts=False, in_rounds=False,
        event={"do": "sensor", "fault": "offset"},
        description="{value} offset of {name}", listed_as="offset",
    ),
    "drift": FaultTraits(
        part=SENSOR, scope="each", value="shift", row="none", cuts=False, in_rounds=False,
        event={"do": "sensor", "fault": "drift"},
        description="{value} drift of {name}", listed_as="drift",
    ),
    "push": FaultTraits(
        part=SEGMENT, scope="each", value="force", row="none", cuts=False, in_rounds=False,
        event={"do": "push"},
        description="{value} push{direction} on {name}", listed_as="push",
    ),
}
"""The order is that of the rows, on which seeded searches depend. Add a kind at the end."""
# fmt: on

BURST_S = 0.03
"""The mean duration of a burst of loss."""


class ImpairmentTraits(NamedTuple):
    """One kind of random fault of every link, for the whole run."""

    level: Literal["probability", "burst rate", "ticks"]
    """The meaning of `Impairment.level`."""
    key: str
    """The key of its `[[link]]` table that takes the level, or for bursts the loss within one."""
    noun: str
    """The words that follow its level in a description."""
    listed_as: str
    """Its name in the list of untested faults."""

    @property
    def has_bursts(self) -> bool:
        """Whether a link alternates between bursts and pauses."""
        return self.level == "burst rate"

    @property
    def is_in_ticks(self) -> bool:
        """Whether its level is a time, and not a share of the frames."""
        return self.level == "ticks"


IMPAIRMENT_KINDS = {
    "loss": ImpairmentTraits("probability", "loss", "loss", "loss"),
    "bursts": ImpairmentTraits(
        "burst rate", "burst_loss", f"loss in bursts of {1e3 * BURST_S:.9g} ms", "burst"
    ),
    "jitter": ImpairmentTraits("ticks", "jitter_ms", "jitter", "jitter"),
    "duplicate": ImpairmentTraits("probability", "duplicate", "duplication", "duplicate"),
    "reorder": ImpairmentTraits("probability", "reorder", "reordering", "reorder"),
    "corrupt": ImpairmentTraits("probability", "corrupt", "corruption", "corrupt"),
}
