"""The simulated robot: body dynamics, sensors, actuators and the tick loop.

The plant advances the tick and is the only process that has the whole body's state. The simulation
step uses neither BLAS nor threads, so trajectories are bit-identical between runs.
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
