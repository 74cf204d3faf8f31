"""Alias of `decmesh.recording.recorded_events`."""

from decmesh.recording.recorded_events import recorded_tables

__all__ = ["recorded_tables"]
