"""The cost of counting instructions: the same ELF and requests in Unicorn, with and without it.

Bare Unicorn has no block hook, and gets requests that were prepared beforehand. The whole board
also validates frames and models the links in Python.
"""

import time
from collections.abc import Callable
from functools import cache, partial
from unittest.mock import patch

from decmesh.conformance.script import Script
from module_agent.mcu.chip import Chip
from module_agent.mcu.cores import CORE_FLAGS, CoreName, McuError
from module_agent.mcu.image import FirmwareImage
from module_agent.mcu.mailbox import MailboxRecord
from tests.bench.children import UnavailableError
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings
from tests.module_agent.mcu.firmware import emulated, script_of, ticks_of

Request = list[MailboxRecord]


def group(settings: Settings) -> Group:
    """Measure the knee of the paper's robot on each core."""
    contenders, ratios = [], []
    for core in CORE_FLAGS:
        bare, counting, board = (
            f"{core}, {variant}" for variant in ("bare", "counting", "whole board")
        )
        contenders += [
            Contender(bare, partial(_chip, settings, core, counting=False)),
            Contender(counting, partial(_chip, settings, core, counting=True)),
            Contender(board, partial(_board, settings, core)),
        ]
        ratios += [
            Ratio(f"{name}, of bare", name, bare, "ticks_per_s") for name in (counting, board)
        ]
    return Group("emulator", "emulated knee, ticks per CPU-second", contenders, ratios)


def _script(settings: Settings) -> Script:
    return script_of(ticks=settings.warm_up + settings.ticks)


@cache
def _recorded(settings: Settings, core: CoreName) -> tuple[FirmwareImage, list[Request]]:
    """Return the ELF image and the recorded requests for admission and for each tick."""
    script = _script(settings)
    with patch.object(Chip, "exchange", autospec=True, side_effect=Chip.exchange) as exchange:
        try:
            board = emulated(script, core)
        except McuError as error:
            raise UnavailableError(str(error)) from None
        list(ticks_of(board, script))
    return board.image, [call.args[1] for call in exchange.call_args_list]


def _chip(settings: Settings, core: CoreName, *, counting: bool) -> Figures:
    image, (admission, *ticks) = _recorded(settings, core)
    chip = Chip(image, counting=counting)
    chip.reset()
    chip.exchange(admission)
    return _rate(settings, map(chip.exchange, ticks).__next__)


def _board(settings: Settings, core: CoreName) -> Figures:
    _recorded(settings, core)
    script = _script(settings)
    return _rate(settings, ticks_of(emulated(script, core), script).__next__)


def _rate(settings: Settings, tick: Callable[[], object]) -> Figures:
    for _ in range(settings.warm_up):
        tick()
    start_s = time.process_time()
    for _ in range(settings.ticks):
        tick()
    return {"ticks_per_s": settings.ticks / (time.process_time() - start_s)}
