"""Verify the scenario of `new` or `import`, and choose other sideways gains if it needs them."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from decmesh.cli.tuning import Verdicts, parse_generated, verify
from decmesh.scenario.load import resolved
from decmesh.scenario.writing import toml
from decmesh.tuning.gains import KINDS, scenario_with
from decmesh.tuning.sideways_gains import KEYS, body_gains, stabilising_values


def verify_and_stabilise(text: str, leaning: str, file: Path) -> tuple[str, Verdicts]:
    """Return `text` with its sideways gains, and the verdicts on `leaning` with the same gains.

    `leaning` is the same robot, but starts out of balance.
    """
    verdicts = verify(leaning, file)
    if not verdicts.two_legs or all(each.stands for each in verdicts.parts.values()):
        return text, verdicts
    source = parse_generated(leaning, file)
    gains = body_gains(resolved(source), KINDS)
    values = stabilising_values(gains, partial(scenario_with, source, gains))
    keys = {gain.key: new for gain, new in zip(gains, values, strict=True) if new != gain.start}
    if not keys:
        return text, verdicts
    verdicts = verify(with_sideways_gains(leaning, keys), file)
    settings = " and ".join(f"body.{key} = {value:g}" for key, value in keys.items())
    note = f"the default sideways gains do not suit this robot, so the file sets {settings}"
    written = verdicts.written._replace(notes=(*verdicts.written.notes, note))
    return with_sideways_gains(text, keys), verdicts._replace(written=written)


def with_sideways_gains(text: str, body: Mapping[str, Any]) -> str:
    """Add the sideways gains among the keys of `body` to a generated `[body]` table."""
    keys = {key: body[key] for key in KEYS.values() if key in body}
    return text.replace("\n[body]\n", f"\n[body]\n{toml(keys)}", 1) if keys else text
