from collections.abc import Sequence

def moved(values: Sequence[float], rates: Sequence[float], time_s: float, /) -> list[float]: ...
def weighted(*stages: Sequence[float]) -> list[float]: ...

class Equations:
    # The other methods take their types from the `Chain` methods that they override.
    def take_constants(
        self,
        lengths_m: Sequence[float],
        coms_m: Sequence[float],
        coms_forward_m: Sequence[float],
        moments_kg_m: Sequence[float],
        ahead_kg_m: Sequence[float],
        own_inertias_kg_m2: Sequence[float],
        mass_kg: float,
        gravity_m_s2: float,
        portable: bool,
        /,
    ) -> None: ...
