"""Test bodies for the stability analysis."""

from pathlib import Path

BOARDS = (
    ("ankle", "body-sway", 0.1, (800.0, 200.0), ("shank", 7.4, 0.43, 0.244)),
    ("knee", "joint-angle", -0.2, (400.0, 40.0), ("thigh", 16.0, 0.43, 0.244)),
    ("hip", "link-orientation", 0.3, (200.0, 40.0), ("trunk", 47.8, 0.5, 0.3)),
    ("neck", "link-orientation", -0.1, (15.0, 2.0), ("head", 6.5, 0.25, 0.15)),
)
"""An 80 kg person with untuned gains, initially almost upright."""


def four_joints(folder: Path) -> str:
    """Write the scenario of a body with four joints, and return its path."""
    lines = ["[election]", "rounds = 3"]
    for joint, controls, initial_deg, (kp, kd), (name, mass_kg, length_m, com_m) in BOARDS:
        lines += [
            "[[board]]",
            f'joint = "{joint}"',
            f'controls = "{controls}"',
            f"initial_deg = {initial_deg}",
            f"imu = {'true' if joint == 'neck' else 'false'}",
            "[board.servo]",
            f"kp_nm_rad = {kp}",
            f"kd_nm_s_rad = {kd}",
            "[board.link]",
            f'name = "{name}"',
            f"mass_kg = {mass_kg}",
            f"length_m = {length_m}",
            f"com_m = {com_m}",
        ]
    path = folder / "four.toml"
    path.write_text("\n".join(lines), encoding="utf-8")
    return str(path)


def nearly_upright() -> list[str]:
    """Return overrides that start the paper's body within its linear range."""
    return [f"board.{i}.initial_deg={deg}" for i, deg in enumerate((0.1, -0.2, 0.3))]


def chain(folder: Path, joints: int = 12) -> str:
    """Write the scenario of a chain of equal segments with automatic gains; return its path."""
    lines = ["[election]", f"rounds = {joints - 1}"]
    for i in range(joints):
        lines += [
            "[[board]]",
            f'joint = "j{i}"',
            f'controls = "{"link-orientation" if i else "body-sway"}"',
            "initial_deg = 0.1",
            f"lumped_delay_ms = {joints - 1 - i}",
            f"imu = {'true' if i == joints - 1 else 'false'}",
            "servo = { gravity_weight = 0.8 }",
            f'link = {{ name = "s{i}", mass_kg = 4.0, length_m = 0.15, com_m = 0.075 }}',
        ]
    path = folder / "chain.toml"
    path.write_text("\n".join(lines), encoding="utf-8")
    return str(path)
