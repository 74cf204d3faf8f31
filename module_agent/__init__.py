"""One joint board: the DEC control loop and the election, structured as microcontroller firmware.

A board uses scalar arithmetic only. Clocks and network I/O are confined to `process`.
Its only inputs are its configuration, its own sensors and its neighbours' frames.
"""

import sys
from importlib.util import find_spec
from pathlib import Path

# Another project's package of this name may stand in the place of ours; nothing of it is executed.
_found = find_spec("protocol")
_place = "" if _found is None else _found.origin or ""
if not _place or "decmesh" not in Path(_place).read_text(encoding="utf-8"):
    print(f"the package protocol is not decmesh's here: {_place or 'missing'}", file=sys.stderr)
    sys.exit(9)  # `ExitCode.UNFIT`, which cannot be imported from there.
