"""Names and amounts of real packet loss."""

import shutil

import pytest

from decmesh.failure import FailedError
from decmesh.launch.cable_loss import cable_name, parse_cable_losses
from decmesh.launch.namespaces import Hosts
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode

BOARDS = ["ankle-knee", "knee-hip"]


@pytest.mark.skipif(shutil.which("nft") is None, reason="needs nftables")
@pytest.mark.parametrize(
    ("setting", "cables", "probability"),
    [
        ("knee-ankle=20%", ["ankle-knee"], 0.2),
        ("plant-hip=1", ["plant-hip"], 1.0),
        ("boards=0.05", BOARDS, 0.05),
        ("0", ["plant-ankle", "plant-knee", "plant-hip", *BOARDS], 0.0),
    ],
)
def test_a_setting_selects_cables(setting, cables, probability):
    hosts = Hosts(load("paper", []))
    losses = parse_cable_losses(hosts, [setting])
    assert [cable_name(hosts, loss.ends) for loss in losses] == cables
    assert {loss.probability for loss in losses} == {probability}


@pytest.mark.parametrize(
    ("setting", "named"),
    [
        ("20", "20"),
        ("all=nan", "nan"),
        ("-1%", "-1%"),
        ("ankle-hip=1%", "ankle-hip"),
        ("all=", "''"),
    ],
)
def test_an_invalid_setting_is_rejected(setting, named):
    with pytest.raises(FailedError, match=named) as raised:
        parse_cable_losses(Hosts(load("paper", [])), [setting])
    assert raised.value.code == ExitCode.BAD_INPUT
