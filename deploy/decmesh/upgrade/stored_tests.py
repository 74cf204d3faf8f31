"""Upgrade of a `test.json`.

1. A file without `format` has no `value` in its checks. That differs from an undefined value.
2. Up to 0.19.0, it has no `runs`. Their settings and measures cannot be derived.
"""


def upgrade_test(stored: object) -> object:
    """Return the content in the current form. Damage is left to the caller's validation."""
    if not isinstance(stored, dict):
        return stored
    return {"format": 1, "runs": {}} | stored | {"has_values": "format" in stored}
