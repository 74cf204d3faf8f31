"""The simulated robot: body dynamics, sensors, actuators and the tick loop.

The plant advances the tick and is the only process that has the whole body's state. The simulation
step uses neither BLAS nor threads, so trajectories are bit-identical between runs.

Read `session/plant.py` first, which opens and closes a tick. `session/lockstep.py` collects the
boards' torques, and `process/lockstep_loop.py` runs it over Zenoh.
"""

import sys
from importlib.util import find_spec
from pathlib import Path

# Another package named `protocol` may shadow decmesh's. Detect that without importing it.
_spec = find_spec("protocol")
_folders = [] if _spec is None else list(_spec.submodule_search_locations or ())
if not any(Path(folder, "wire", "board_file.py").is_file() for folder in _folders):
    if _spec is None:
        _line = "decmesh's package protocol is missing; reinstall decmesh"
    else:
        _place = _folders[0] if _folders else _spec.origin
        _line = f"{_place} hides decmesh's package protocol; rename it or change the directory"
    print(_line, file=sys.stderr)
    sys.exit(9)  # `ExitCode.UNFIT`, which cannot be imported without `protocol`.
