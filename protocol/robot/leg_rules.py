"""The versions of the rules for two legs.

Version 1 is that of release 0.4.0. In version 2, the hips measure the trunk's roll, and the knees
balance it. The holders' rate estimates also have hysteresis.

A recording's scenario states its version. The digest omits it, so digests stay valid.
"""

from typing import Final, Literal

LegRules = Literal[1, 2]
FIRST_LEG_RULES: Final = 1
CURRENT_LEG_RULES: Final = 2
