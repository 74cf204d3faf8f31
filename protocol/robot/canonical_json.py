"""Canonical JSON, the unique serialisation from which digests are computed.

Keys are sorted, there are no spaces, the text is ASCII, and floats have their shortest round-trip
form. NaN is not allowed. The standard library is used because msgspec writes 1e-5 where existing
digests depend on 1e-05.
"""

import json
from typing import Any


def canonical_json(tables: dict[str, Any]) -> bytes:
    """Serialise tables. Raises ValueError for a non-finite float."""
    text = json.dumps(tables, sort_keys=True, separators=(",", ":"), allow_nan=False)
    return text.encode()
