"""The versions of the rules for two legs.

Version 1 is that of release 0.4.0. In version 2, the hips measure the trunk's roll, and the knees
balance it. The holders' rate estimates also have hysteresis.

A recording's scenario states its version. The digest omits it, so digests stay valid.
"""

from typing import Final, Literal

LegRules = Literal[1, 2]
FIRST_LEG_RULES: Final = 1
CURRENT_LEG_RULES: Final = 2
LegRulesOrigin = Literal["default", "stated", "saved", "bus"]
"""The reason for a scenario's version.

- default: nothing depends on the reason. A plant may change version 2 to 1 for an earlier board.
- stated: the file requests version 2.
- saved: version 1, because release 0.4.0 saved the file.
- bus: version 1, because only its frames fit the bus.

The default is not written, so boards of earlier releases can still read the resolved scenario.
"""
