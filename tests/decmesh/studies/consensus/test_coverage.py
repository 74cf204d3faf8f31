"""Tables and figures state where elections outlast R, and how many elections they cover."""

import json

import pytest

from tests.commands import decmesh

pytestmark = pytest.mark.slow

LINE = "measure", "consensus", "--graph", "line", "--boards", "3", "--epochs", "50"
BEYOND = "observed beyond R"


def measured(folder, *options):
    """Return the printed text, the figure and the first case."""
    text = decmesh(*LINE, *options, "--out", folder).stdout
    case = json.loads(decmesh(*LINE, *options, "--out", folder, "--json").stdout)["cases"][0]
    return " ".join(text.split()), (folder / "consensus.svg").read_text("utf-8"), case


@pytest.mark.parametrize("options", [(), ("--delay", "0,1ms")])
def test_agreement_after_r_is_labelled(options, tmp_path):
    text, figure, case = measured(tmp_path, "--loss", "0.7", *options)
    assert case["rounds"] < case["latency_ms"]["max"] <= case["observed_rounds"]
    assert case["agreed_epochs"] == 50
    assert f", {BEYOND}" in text
    assert BEYOND in figure
    assert "covers" not in text


def test_latency_states_how_many_elections_it_covers(tmp_path):
    text, figure, case = measured(tmp_path, "--loss", "0.7", "--protocol", "max-consensus")
    agreed = case["agreed_epochs"]
    assert 0 < agreed == 50 - case["rounds_to_agreement"]["never"] < 50
    assert f" {agreed}/50 " in text
    assert f"{agreed} of 50 elections agreed" in figure
    assert BEYOND not in text + figure
