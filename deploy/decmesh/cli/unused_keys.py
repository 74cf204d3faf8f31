"""The notes of a command about the keys of its scenario that it does not use."""

from collections.abc import Sequence

from decmesh.cli.terminal import log


def note_unused_keys(
    source: str, settings: Sequence[str], *, in_process: bool, tests_requirements: bool = True
) -> None:
    """Print the notes about a valid scenario, for a command other than `test`."""
    from decmesh.scenario.messages import unused_keys
    from decmesh.scenario.specification import specification_notes

    tables = unused_keys.written_tables(source, settings)
    by_command = [*unused_keys.IN_PROCESS] if in_process else []
    by_command += () if tests_requirements else unused_keys.WITHOUT_REQUIREMENTS
    for note in (*unused_keys.unused_key_notes(tables, by_command), *specification_notes(tables)):
        log(note)
