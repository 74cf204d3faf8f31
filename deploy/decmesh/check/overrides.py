"""Servo settings as overrides for `--set`, in which advice is given."""

from collections.abc import Callable, Iterator, Sequence
from fnmatch import fnmatchcase

from protocol.robot.gains import load_stiffness_nm_rad, upright_gains
from protocol.robot.scenario import Scenario

Overrides = tuple[str, ...]
Apply = Callable[[Sequence[str]], Scenario]
"""A function that loads the scenario with further overrides, or raises `ScenarioError`."""
NO_ELECTIONS = "election.enabled=false"


def merged(first: Overrides, later: Sequence[str]) -> Overrides:
    """Return both lists in order, without the overrides that a later one makes ineffective."""
    replaced = [f"{each.partition('=')[0]}=*" for each in later]  # A key can have `board.*`.
    replaced += ["election.*"] * (NO_ELECTIONS in later)
    return *(each for each in first if not any(fnmatchcase(each, r) for r in replaced)), *later


def damping_overrides(scenario: Scenario, kd_nm_s_rad: dict[int, float]) -> Iterator[Overrides]:
    """Yield the ways to set K_d by board. Which key is valid depends on the scenario file."""
    gains = upright_gains(scenario.boards)
    automatic = {i for i, board in enumerate(scenario.boards) if board.servo.heard == "gains"}
    with_kp = {i for i, board_gains in enumerate(gains) if board_gains.kp_nm_rad}
    for by_ratio in (automatic, with_kp) if automatic != with_kp else (automatic,):
        ratios = {i: kd / gains[i].kp_nm_rad for i, kd in kd_nm_s_rad.items() if i in by_ratio}
        absolute = {i: kd for i, kd in kd_nm_s_rad.items() if i not in by_ratio}
        yield (
            *servo_overrides(scenario, "kd_s", ratios),
            *servo_overrides(scenario, "kd_nm_s_rad", absolute),
        )


def stiffness_overrides(scenario: Scenario) -> Overrides:
    """Set K_p and the load stiffness to m g h wherever the scenario specifies them."""
    loads = dict(enumerate(load_stiffness_nm_rad(scenario.boards)))
    load_modes = [board.servo.heard for board in scenario.boards]
    kp = {i: load for i, load in loads.items() if load_modes[i] != "gains"}
    given = {i: load for i, load in loads.items() if load_modes[i] == "nothing"}
    return (
        *servo_overrides(scenario, "kp_nm_rad", kp),
        *servo_overrides(scenario, "load_stiffness_nm_rad", given),
    )


def servo_overrides(scenario: Scenario, key: str, values: dict[int, float]) -> Overrides:
    """Return the overrides of one servo key by board, rounded to three digits."""
    texts = {i: f"{float(f'{value:.3g}'):g}" for i, value in values.items()}
    if len(texts) == len(scenario.boards) > 1 and len(set(texts.values())) == 1:
        return (f"board.*.servo.{key}={texts[0]}",)
    return tuple(f"board.{scenario.joints[i]}.servo.{key}={text}" for i, text in texts.items())
