from typing import Any

def run(
    body: object,
    boards: list[object],
    plant: tuple[bytearray, ...],
    bus: tuple[bytearray, ...],
    sensor_settings: tuple[int, float, bool],
    stop_tick: int,
    detail: int,
    steps: tuple[Any, ...] = ...,
    /,
) -> tuple[Any, ...]: ...
