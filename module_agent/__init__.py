"""One joint board: the DEC control loop and the election, structured as microcontroller firmware.

A board uses scalar arithmetic only. Clocks and network I/O are confined to `process`.
Its only inputs are its configuration, its own sensors and its neighbours' frames.

Read `firmware/board.py` first, which runs one tick. `firmware/election/max_consensus.py` has the
election, and `process/lockstep.py` connects a board to Zenoh.
"""

import sys
from importlib.util import find_spec
from pathlib import Path

# Another project's `protocol` package may shadow decmesh's, so check it without importing it.
_spec = find_spec("protocol")
_folders = [] if _spec is None else list(_spec.submodule_search_locations or ())
if not any(Path(folder, "wire", "board_file.py").is_file() for folder in _folders):
    if _spec is None:
        _message = "decmesh's package protocol is missing; reinstall decmesh"
    else:
        _location = _folders[0] if _folders else _spec.origin
        _message = (
            f"{_location} hides decmesh's package protocol; rename it or change the directory"
        )
    print(_message, file=sys.stderr)
    sys.exit(9)  # `ExitCode.UNFIT`, which cannot be imported without `protocol`.
