"""The resolved scenario's digest, decoding and run ID."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgpack
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from decmesh.scenario import load as scenario_file
from protocol.process.scenario_loader import load
from protocol.robot.canonical_json import canonical_json
from protocol.robot.scenario import Controls, Scenario, ScenarioError, canonical, decode, run_id

SETTINGS = [
    "run.pace=0.5",
    "event=[{at_s = 1.0, do = 'push', segment = 'trunk', force_n = 10.0}]",
    "link=[{link = 'ankle-knee', loss = 0.1}]",
]
EVERYTHING = scenario_file.load("hardware", SETTINGS)
"""A scenario with values in all its tables."""
CHOICES = {"body-sway", "joint-angle", "link-orientation", "controlled-variable", "each-side"}
CHOICES |= {"limp", "skip", "secret"}
"""Enumerated strings, which cannot be altered without becoming invalid."""
DECODER_WORDS = re.compile(r"expected (int|float|str|bool|array|object)\b|, got |enum| field |`")


def tables() -> dict[str, Any]:
    """Return `EVERYTHING` as parsed JSON."""
    parsed: dict[str, Any] = json.loads(canonical(EVERYTHING))
    return parsed


def leaves(tree: Any, path: tuple[Any, ...] = ()) -> Iterator[tuple[Any, ...]]:
    if isinstance(tree, dict | list):
        children = tree.items() if isinstance(tree, dict) else enumerate(tree)
        for key, value in children:
            yield from leaves(value, (*path, key))
    else:
        yield path


def set_at(path: tuple[Any, ...], value: Any) -> bytes:
    """Return the scenario's JSON with the value at one path replaced."""
    root = tables()
    *parents, last = path
    node: Any = root
    for key in parents:
        node = node[key]
    node[last] = value
    return canonical_json(root)


def value_at(path: tuple[Any, ...]) -> Any:
    node: Any = tables()
    for key in path:
        node = node[key]
    return node


def altered(value: Any) -> Any:
    """Return a different value that is still valid."""
    match value:
        case bool():
            return not value
        case float() | int():
            return value * 0.99 if isinstance(value, float) and value else value + 1
        case str():
            return value + "x"
    return {"class": "my_servo:Mine", "sha256": "0" * 64}


# --- The digest ----------------------------------------------------------------------------------

MUTABLE_PATHS = [
    path
    for path in leaves(tables())
    if value_at(path) is not None and value_at(path) not in CHOICES
    if path[:-1] not in {("link", 0), ("link", 1), ("event", 0, 1)}
]
"""Paths of the values that can be changed slightly."""


@pytest.mark.parametrize("path", MUTABLE_PATHS, ids=lambda path: ".".join(map(str, path)))
def test_the_digest_changes_with_everything_but_the_rig(path: tuple[Any, ...]) -> None:
    same = decode(set_at(path, altered(value_at(path)))).digest == EVERYTHING.digest
    assert same == (path[0] == "rig")


def test_the_digest_ignores_the_order_of_keys() -> None:
    backwards = dict(reversed(tables().items()))
    assert decode(json.dumps(backwards).encode()).digest == EVERYTHING.digest
    assert len(EVERYTHING.digest) == 32


def test_the_digest_depends_on_the_order_of_boards() -> None:
    reordered = replace(EVERYTHING, boards=EVERYTHING.boards[::-1])
    assert reordered.digest != EVERYTHING.digest


def test_digests_and_canonical_form_are_stable() -> None:
    """Digests are permanent, because recordings and external programs depend on them."""
    paper = scenario_file.load("paper")
    assert paper.digest.hex().startswith("0355d000bf068bfe85b8f8fe")
    assert EVERYTHING.digest.hex().startswith("c8db0edf1a51df0d9dd85bf5")
    assert canonical(paper).startswith(b'{"board":[{"actuator":{"hold_ticks":10,"lag_s":0.0,')
    assert b'"imu_noise_rad_per_sqrt_hz":3.490658503988659e-05' in canonical(EVERYTHING)


def test_nan_cannot_be_serialised() -> None:
    with pytest.raises(ValueError, match="not JSON compliant"):
        canonical_json({"mass_kg": float("nan")})


# --- Reading -------------------------------------------------------------------------------------


def test_scenario_round_trips() -> None:
    assert decode(canonical(EVERYTHING)) == EVERYTHING
    assert EVERYTHING.boards[0].controls is Controls.BODY_SWAY
    assert type(EVERYTHING) is Scenario


@pytest.mark.parametrize(
    ("path", "value", "message"),
    [
        (("run", "ticks"), 0, "run.ticks: 0 is too small; use at least 1"),
        (("run", "seed"), 2**63, f"run.seed: {2**63} is too large; use at most {2**63 - 1}"),
        (("run", "more"), 1, "run: unknown key 'more'; remove it"),
        (("board", 1, "link", "mass_kg"), "10", "board.1.link.mass_kg: '10' is not a number"),
        (("board", 2, "imu"), 1, "board.2.imu: 1 is not true or false"),
        (("board", 0, "controls"), "toes", "board.0.controls: 'toes' is not a valid choice"),
        (("board", 0, "servo"), {}, "board.0.servo: missing key kp_nm_rad; add it"),
        (("board", 2, "joint"), "knee", "board.2.joint: duplicate joint name 'knee'"),
        (("board", 1, "ticks_per_period"), 2, "board.1.ticks_per_period:"),
        (("board",), [], "board: [] has the wrong length; use a length of at least 1"),
        (("link_names",), ["one"], "link_names: 1 names for 3 boards"),
        (("link",), [[0, 2, {"loss": 0.1}]], "link.0: ankle and hip have no link"),
        (("link",), [[0, 1, {"loss": 1.1}]], "link.0: loss: 1.1 is too large; use at most 1"),
        (("event", 0, 1, 1), 7, "event.0: unknown board 7; the body has ankle, knee, hip"),
        (("event", 0, 0), -1, "event.0.0: -1 is too small; use at least 0"),
        (
            ("election", "rule"),
            {"class": "mine:Mine", "sha256": "0" * 64},
            "rig.sources: no file is listed for module mine",
        ),
    ],
)
def test_invalid_value_is_rejected_with_its_path(
    path: tuple[Any, ...], value: object, message: str
) -> None:
    with pytest.raises(ScenarioError) as caught:
        decode(set_at(path, value))
    assert str(caught.value).startswith(message)


def test_replace_rejects_conflicting_values() -> None:
    with pytest.raises(ValueError, match="link_names: 3 names for 2 boards"):
        replace(EVERYTHING, boards=EVERYTHING.boards[:2])


@settings(deadline=None, derandomize=True)
@given(st.binary(min_size=32, max_size=32))
def test_a_run_id_has_a_fixed_width_and_follows_from_the_digest(digest: bytes) -> None:
    """S1: the ID takes five bytes in msgpack for any scenario, so frame sizes are fixed."""
    assert len(msgpack.packb(run_id(digest))) == 5
    assert run_id(digest) == run_id(digest) != 0
    assert run_id(digest) & 0x7FFF_FFFF == int.from_bytes(digest[:4], "little") & 0x7FFF_FFFF


def test_a_resolved_scenario_is_read_back_with_its_digest(tmp_path: Path) -> None:
    file = tmp_path / "resolved.json"
    file.write_text(json.dumps(tables(), indent=2))
    scenario = load(str(file), [])
    assert (scenario, scenario.digest) == (EVERYTHING, EVERYTHING.digest)
    assert scenario.joints == ["ankle", "knee", "hip"]


@pytest.mark.parametrize("text", [None, "", "{", "\xff", "{}", "[]", "3"])
def test_unreadable_file_gives_an_error_that_names_it(tmp_path: Path, text: str | None) -> None:
    file = tmp_path / "broken.json"
    if text is not None:
        file.write_bytes(text.encode("latin-1"))
    with pytest.raises(ScenarioError, match=r"broken\.json: "):
        load(str(file), [])


@pytest.mark.slow
def test_no_wrong_value_is_reported_in_the_words_of_the_decoder() -> None:
    wrong = [None, True, -1, 1.5, 1e308, 10**30, "", "x" * 300, [], [[]], {}, {"key": 1}]
    messages = []
    for path in leaves(tables()):
        for value in wrong:
            try:
                decode(set_at(path, value))
            except ScenarioError as error:
                messages.append(str(error))
    assert len(messages) > 1000
    assert list(filter(DECODER_WORDS.search, messages)) == []


@pytest.mark.parametrize(
    ("payload", "message"),
    [
        (b"", "invalid JSON in line 1, column 1"),
        (b'{\n  "run": ,', "invalid JSON in line 2, column 10"),
        (b'{"name": "\xff"}', "invalid JSON: the text is not UTF-8"),
        (b'{"run": NaN}', "invalid JSON at byte 8"),
        (b"[]", "[] is not a table"),
    ],
)
def test_invalid_json_is_rejected_with_its_place(payload: bytes, message: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        decode(payload)
    assert str(caught.value) == message
