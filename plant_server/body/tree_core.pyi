from collections.abc import Sequence

def tree_accelerations_rad_s2(
    constants: bytes,
    gravity_m_s2: float,
    portable: bool,
    angles_rad: Sequence[float],
    rates_rad_s: Sequence[float],
    torques_nm: Sequence[float],
    braked: Sequence[bool],
    /,
) -> list[float]: ...
