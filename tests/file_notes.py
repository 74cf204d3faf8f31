"""The notes on the files and settings of a scenario, which need not be valid."""

from decmesh.scenario.messages.replaced_lists import setting_layers
from decmesh.scenario.notes import file_notes
from decmesh.scenario.reading import read_layers, tree_of


def notes_on_files(source, settings=()):
    layers = [*read_layers(source), *setting_layers(settings)]
    return list(file_notes(layers, tree_of(source, settings)))
