"""The one way from a user's scenario to a valid one, with the notes that the user must see.

Every command and API function calls `prepare` with its `Use`, and shows `Prepared.notes` once its
own checks have passed. Checks that need measures or kinds of faults belong to higher layers, and
notes about command-line options to `cli`.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from decmesh.extras import require_zstd
from decmesh.scenario.load import load, resolved
from decmesh.scenario.messages.replaced_lists import Layers, assigned_layers, setting_layers
from decmesh.scenario.notes import Note, file_notes, key_notes, run_notes
from decmesh.scenario.option_setting import OptionSetting
from decmesh.scenario.reading import WrittenScenario, read_layers, read_scenario
from decmesh.scenario.user_code.controllers import MayImport
from decmesh.scenario.uses import Execution, Topic, Use
from decmesh.upgrade.scenario_files import resolved_notes
from decmesh.upgrade.trace_notes import with_details
from protocol.process.scenario_loader import is_resolved, read_stored
from protocol.robot.scenario import Scenario


class Draft(NamedTuple):
    """Tables that the caller may have edited, and their origin."""

    written: WrittenScenario
    layers: Layers = ()
    """The files with their own tables, base first."""
    assigned: Sequence[str] = ()
    """The keys that a script has set. Their errors are not attributed to a file."""


class Prepared(NamedTuple):
    """A valid scenario, as written and as resolved."""

    written: WrittenScenario
    """The tables with all settings. A resolved scenario (`.json`) has none."""
    scenario: Scenario
    use: Use
    layers: Layers
    """The files, followed by the lists that settings or a script have replaced."""
    settings: Sequence[str]
    """The user's `KEY=VALUE` settings. A key that a script has set has no value here."""
    migration_notes: Sequence[str] = ()
    """The changes that loading has made to a resolved scenario."""

    @property
    def notes(self) -> list[Note]:
        """The distinct notes for this use. They are computed on demand, so a look-up is cheap."""
        tables, scenario = self.written.tree, self.scenario
        notes = (
            *Note.each_of(Topic.FILES, self.migration_notes),
            *file_notes(self.layers, tables),
            *key_notes(tables, self.use, has_external_programs=bool(scenario.rig.commands)),
            *run_notes(scenario, self.settings, self.use),
        )
        return [note for note in dict.fromkeys(notes) if note.topic not in self.use.varied]


def read_draft(name: str) -> Draft:
    """Read a built-in scenario or a TOML file for editing. Raises `ScenarioError`."""
    return Draft(read_scenario(name), read_layers(name))


def prepare(
    source: str | Draft,
    settings: Sequence[str],
    use: Use,
    may_import: MayImport = lambda _source: True,
) -> Prepared:
    """Read a scenario, apply `KEY=VALUE` settings, validate and resolve it.

    The settings are written into the tables of a draft. If the use imports custom code,
    `may_import` can exclude a file. Raises `ScenarioError` with one line per error, and
    `FailedError` if this Python could not record the runs.
    """
    if use.execution is not Execution.NONE:
        require_zstd()
    if isinstance(source, str) and is_resolved(source):
        scenario = with_details(load(source, list(settings)))
        notes = tuple(resolved_notes(read_stored(source)))
        return Prepared(WrittenScenario(Path(source), {}, []), scenario, use, (), (), notes)
    written, files, assigned = read_draft(source) if isinstance(source, str) else source
    edits = assigned_layers(assigned, written.tree)
    scenario = resolved(
        written, settings, lambda code: use.imports_code and may_import(code), assigned=assigned
    )
    # An option that abbreviates a setting has notes of its own, which name the option.
    typed = [setting for setting in settings if not isinstance(setting, OptionSetting)]
    layers = [*files, *edits, *setting_layers(settings)]
    return Prepared(written, scenario, use, layers, [*(f"{key}=" for key in assigned), *typed])
