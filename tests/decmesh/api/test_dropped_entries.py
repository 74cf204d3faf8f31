"""A script that drops an inherited fault or requirement gets a note, however it does so."""

import pytest

import decmesh

CUT = {"at_s": 0.01, "do": "cut", "link": "ankle-knee", "duration_s": 0.01}
OTHER_CUT = CUT | {"link": "knee-hip"}
DROPPED = "replace 1 event of base.toml"


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    decmesh.Scenario("paper", {"run.duration_s": 0.05, "event": [CUT]}).save("base.toml")
    decmesh.Scenario("base.toml", {"event": [OTHER_CUT]}).save("other.toml")


def test_a_list_that_is_replaced_in_the_tables_gets_a_note(caplog):
    scenario = decmesh.Scenario("base.toml")
    scenario.tables["event"] = [OTHER_CUT]
    decmesh.Robot(scenario, set={"run.seed": 2})
    assert caplog.text.count(DROPPED) == 1


def test_an_edited_entry_gets_no_note(caplog):
    scenario = decmesh.Scenario("base.toml")
    scenario.tables["event"][0]["duration_s"] = 0.02
    decmesh.Robot(scenario, set={"run.seed": 2})
    assert not caplog.text


def test_a_restored_entry_gets_no_note(caplog):
    scenario = decmesh.Scenario("other.toml")
    decmesh.Robot(scenario)
    scenario.tables["event"].append(CUT)
    decmesh.Robot(scenario)
    assert caplog.text.count(DROPPED) == 1


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_varied_list_gets_one_note(caplog):
    decmesh.study("base.toml", {"event": [[OTHER_CUT], [OTHER_CUT | {"at_s": 0.02}]]}, workers=1)
    assert caplog.text.count(DROPPED) == 1


def test_a_mapping_gets_a_note_only_if_it_lacks_values_of_its_base(caplog):
    decmesh.Scenario(decmesh.Scenario("other.toml").tables)
    assert not caplog.text
    decmesh.Scenario(decmesh.Scenario("paper").tables | {"extends": "base.toml"})
    assert "so event" in caplog.text
