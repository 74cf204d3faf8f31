"""The phrases on the linear model that `check` and `tune` share."""

from math import inf, log

from decmesh.prediction.loop.cuts import CutStability
from protocol.robot.scenario import Scenario

LOG_2 = log(2.0)
NO_VALUE = "—"


def friction_notes(scenario: Scenario) -> list[str]:
    """Return a note that the analysis omits dry friction, if any joint has some."""
    joints = ", ".join(board.joint for board in scenario.boards if board.friction_nm)
    note = f"the dry friction of {joints} is not in the linear model, so the margins omit it"
    return [note] if joints else []


def doubling_text(growth_per_s: float | None) -> str:
    """Describe a growth rate by the time in which the amplitude doubles."""
    if not growth_per_s:
        return "without decay"
    return f"doubling in amplitude every {time_text(LOG_2 / growth_per_s)}"


def time_text(time_s: float | None) -> str:
    """Format a time in ms or s. An unlimited one is "any"."""
    if time_s is None:
        return NO_VALUE
    if time_s == inf:
        return "any"
    return f"{1e3 * time_s:.3g} ms" if time_s < 1.0 else f"{time_s:.3g} s"


def cut_growth(cut: CutStability) -> str:
    """Describe the growing mode of an unstable cut."""
    growth = doubling_text(cut.growth_per_s)
    if cut.topples:
        return f"the body topples, {growth}"
    return f"{cut.oscillates} oscillates at {cut.frequency_hz:.3g} Hz, {growth}"
