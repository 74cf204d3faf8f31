"""A conflict with realtime mode, whose fix depends on how the user has selected that mode."""

from typing import Self

from protocol.robot.settings import RigSettings, lockstep_overrides


class RealtimeConflict(str):
    """The text `problem; set run.mode=lockstep`, followed by another fix."""

    __slots__ = ("_alternative", "_further", "_problem")
    _problem: str
    _further: list[str]
    """The overrides that lockstep needs besides the mode."""
    _alternative: str

    @classmethod
    def of(cls, problem: str, rig: RigSettings, alternative: str) -> Self:
        """`alternative` starts with its separator, as in ` or remove [bus]`."""
        mode, *further = lockstep_overrides(rig.transport)
        conflict = cls(f"{problem}; set {' and '.join([mode, *further])}{alternative}")
        conflict._problem, conflict._further, conflict._alternative = problem, further, alternative
        return conflict

    def omitting(self, options: str) -> str:
        """Return the text for a user who has selected realtime with these options."""
        fix = " and set ".join([f"omit {options}", *self._further])
        return f"{self._problem}; {fix}{self._alternative}"
