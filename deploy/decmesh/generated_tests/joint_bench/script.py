"""A bench test while it is written: a clock, the events so far, and the relations on them."""

from collections import defaultdict
from typing import Any

from decmesh.generated_tests.control.steps import TIMES, rounded, whole_ticks_s
from decmesh.generated_tests.joint_bench.fixture import REBOOT_S, Fixture, wrapped
from decmesh.generated_tests.plan import Events, GeneratedFile, Limit, Settings
from decmesh.generated_tests.promises import Window
from decmesh.scenario.joint_terms import JointMeasure, Term, sum_text
from decmesh.scenario.schema.units import Table
from protocol.robot.hardware import GRAVITY_M_S2

Addend = float | str | tuple[float, str]
"""A number, a measure, or a measure with its factor."""


class Script:
    """Events happen at `now_s`, which only `wait` and `restart` advance."""

    def __init__(
        self,
        fixture: Fixture,
        name: str,
        stimulus: str,
        start_deg: float = 0.0,
        *,
        locks: bool = True,
    ) -> None:
        self.fixture, self.joint, self.start_deg = fixture, fixture.joint, start_deg
        self.name, self._stimulus = f"bench-{self.joint}-{name}.toml", stimulus
        self.now_s, self.tick_s = 0.0, fixture.tick_s
        self.limits: list[Limit] = []
        self.keys: Table = {"election.enabled": False}
        """The settings of this test alone."""
        self.own_windows: dict[str, list[Window]] = defaultdict(list)
        """The times in which only the law causes a promised quantity."""
        self._events: list[tuple[str, list[Table]]] = []
        self.explain("The other joints are locked.")
        for other in fixture.robot.boards:
            if locks and other != self.joint:
                self.do("motor", joint=other, fault="jammed")

    def explain(self, comment: str) -> None:
        """Begin a group of events."""
        self._events.append((comment, []))

    def wait(self, length_s: float) -> float:
        """Let time pass, and return its start."""
        self.now_s += length_s
        return self.now_s - length_s

    def do(self, kind: str, after_s: float = 0.0, **keys: Any) -> None:
        """Add an event."""
        event = {"at_s": self.now_s + after_s, "do": kind, **keys}
        times = {key: self.ticks_s(event[key]) for key in TIMES if key in event}
        self._events[-1][1].append(event | times)

    def turn(self, turn_deg: float) -> None:
        """Set the reference, from that of the posture."""
        reference_deg = wrapped(self.fixture.reference_deg + turn_deg)
        self.do("reference", joint=self.joint, reference_deg=reference_deg)

    def push(self, torque_nm: float, duration_s: float, **keys: Any) -> None:
        """Push the joint's segment."""
        force_n = rounded(torque_nm / self.fixture.board.link.com_m, 3)
        self.do(
            "push", segment=self.fixture.segment, force_n=force_n, duration_s=duration_s, **keys
        )

    def load(self, kind: str = "load") -> None:
        """Add a fifth of the joint's m g h at the end of its segment, or `unload` that."""
        f, length_m = self.fixture, self.fixture.board.link.length_m
        mass_kg = rounded(0.2 * f.mgh_nm / GRAVITY_M_S2 / length_m, 3)
        self.do(kind, segment=f.segment, mass_kg=mass_kg, point_m=length_m)

    def rival_leads(self, length_s: float, error_deg: float) -> None:
        """Give the locked neighbour, if there is one, a distant reference for a while."""
        if rival := self.fixture.neighbour:
            home_deg = self.fixture.angle_deg(rival)
            self.do("reference", joint=rival, reference_deg=wrapped(home_deg + error_deg))
            self.do("reference", length_s, joint=rival, reference_deg=wrapped(home_deg))

    def jam(self, duration_s: float) -> None:
        """Lock the joint too."""
        self.do("motor", joint=self.joint, fault="jammed", duration_s=duration_s)

    def restart(self) -> None:
        """Restart the board, and wait until it has booted."""
        self.wait(5 * self.fixture.tick_s)  # Earlier commands would delay the outage.
        self.do("unplug", joint=self.joint, duration_s=REBOOT_S)
        self.wait(self.fixture.boot_s)

    def ticks_s(self, time_s: float) -> float:
        """Round a time up to whole ticks."""
        return whole_ticks_s(time_s, self.tick_s)

    def window(self, start_s: float, length_s: float) -> Window:
        """Return a window as a file states it."""
        return round(start_s, 3), round(start_s + length_s, 3)

    def of(self, quantity: str, start_s: float, length_s: float) -> str:
        """Return the name of a measure of the joint."""
        return str(JointMeasure(self.joint, quantity, *self.window(start_s, length_s)))

    def require(self, meaning: str, left: Addend, *right: Addend) -> None:
        """Demand that `left` is at most the sum of `right`."""
        sides = (sum_text(tuple(map(_term, side))) for side in ([left], right))
        self.limits.append(Limit(" <= ".join(sides), f"{meaning}."))

    def file(self, *, with_code: bool) -> GeneratedFile:
        """Return the test; without code, as the built-in boards run it."""
        keys = self.keys | (self.fixture.start(self.start_deg) if self.start_deg else {})
        return GeneratedFile(
            self.name,
            f"{self.joint} on the bench. {self._stimulus}",
            [Settings("", {"run.duration_s": self.ticks_s(self.now_s + 0.01), **keys})],
            self.limits,
            [Events(comment, tables) for comment, tables in self._events],
            self.fixture.base(with_code=with_code),
        )


def _term(addend: Addend) -> Term:
    if isinstance(addend, str):
        return Term(1.0, addend)
    return Term(*addend) if isinstance(addend, tuple) else Term(rounded(addend, 3))
