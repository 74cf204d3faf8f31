from collections.abc import Callable, Sequence
from typing import Any

class Equations: ...  # Its methods take their types from those of `Linkage` that they override.

def moved(values: Sequence[float], rates: Sequence[float], time_s: float, /) -> list[float]: ...
def weighted(*stages: Sequence[float]) -> list[float]: ...
def load(
    linkage: tuple[Any, ...],
    settings: tuple[float, int, float, int, bool],
    acting_and_contacts: tuple[bool, int],
    platform: tuple[bool, float, float],
    body_tables: tuple[Any, ...],
    load_tables: tuple[Any, ...],
    engine_tables: tuple[Any, ...],
    memo_tables: tuple[Any, ...] | None,
    /,
    *model_methods: Callable[..., object],
) -> object: ...
