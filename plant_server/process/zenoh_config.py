"""Custom Zenoh settings, which let programs other than the boards reach the plant.

Lockstep and locality depend on how boards and plant are connected. Only the settings in
`ALLOWED_SETTINGS` can therefore be changed; any other is rejected by name.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import zenoh

from plant_server.process.custom_endpoints import Endpoint, locators
from protocol.process.streams import one_line
from protocol.process.text_file import TextFileError, read_text
from protocol.robot.scenario import ScenarioError

CONNECT_ENDPOINTS, LISTEN_ENDPOINTS = ("connect", "endpoints"), ("listen", "endpoints")
ALLOWED_SETTINGS = (
    CONNECT_ENDPOINTS,
    LISTEN_ENDPOINTS,
    ("scouting", "delay"),
    ("scouting", "multicast"),
    ("metadata",),
    ("adminspace",),
    ("timestamping",),
)
"""Gossip is excluded because it would reveal the boards' addresses to other peers."""
FILE_BYTES_MAX = 4 << 20
Setting = tuple[tuple[str, ...], Any]


def _read(file: Path) -> zenoh.Config:
    if file.suffix.lower() in (".json", ".json5"):
        return zenoh.Config.from_json5(read_text(file, FILE_BYTES_MAX))
    return zenoh.Config.from_file(file)


def with_custom_config(session: dict[str, Any], file: Path) -> dict[str, Any]:
    """Merge a configuration file into the plant's configuration; endpoints are appended.

    Raises `ScenarioError` if Zenoh cannot read the file or if it changes a reserved setting.
    """
    try:
        custom = json.loads(str(_read(file)))
    except OSError as error:
        raise ScenarioError(f"{file}: invalid Zenoh configuration: {error.strerror}") from error
    except TextFileError as error:
        raise ScenarioError(f"{file}: invalid Zenoh configuration: {error}") from error
    except zenoh.ZError as error:
        reason = str(error).partition(" at /")[0]  # Drops the location in Zenoh's source code.
        raise ScenarioError(f"{file}: invalid Zenoh configuration: {one_line(reason)}") from error
    defaults = dict(_settings(json.loads(str(zenoh.Config()))))
    merged: dict[str, Any] = json.loads(json.dumps(session))
    for path, value in _settings(custom):
        if path in defaults and defaults[path] == value:
            continue
        if not any(path[: len(prefix)] == prefix for prefix in ALLOWED_SETTINGS):
            allowed = ", ".join("/".join(prefix) for prefix in ALLOWED_SETTINGS)
            line = f"{'/'.join(path)} cannot be overridden; allowed settings: {allowed}"
            raise ScenarioError(f"{file}: {line}")
        *parents, last = path
        table = merged
        for name in parents:
            table = table.setdefault(name, {})
        is_appended = path in (CONNECT_ENDPOINTS, LISTEN_ENDPOINTS)
        table[last] = [*table[last], *_peer_endpoints(value)] if is_appended else value
    dialled, own = (locators(each["connect"]["endpoints"]) for each in (merged, session))
    added = len(dialled) - len(own)
    merged["transport"]["unicast"]["max_sessions"] += added
    return merged


def _peer_endpoints(endpoints: list[Endpoint] | dict[str, list[Endpoint] | None]) -> list[Endpoint]:
    """Return the endpoints that apply to the plant, which is a peer. They can be given by mode."""
    return (endpoints.get("peer") or []) if isinstance(endpoints, dict) else endpoints


def _settings(table: dict[str, Any], prefix: tuple[str, ...] = ()) -> Iterator[Setting]:
    """Yield the path and value of each leaf of nested tables."""
    for name, value in table.items():
        if (
            isinstance(value, dict)
            and value
            and (*prefix, name) not in (CONNECT_ENDPOINTS, LISTEN_ENDPOINTS)
        ):
            yield from _settings(value, (*prefix, name))
        else:
            yield (*prefix, name), value
