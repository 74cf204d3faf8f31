"""A unit after only some values of a list is rejected, in every option that takes a list."""

import pytest
import typer

from decmesh.cli.terminal import parse_numbers
from decmesh.studies.consensus.loss_lists import parse_losses
from decmesh.studies.election_period.run import periods_s
from decmesh.studies.study.design import parse_vary
from protocol.process.shares import fraction


@pytest.mark.parametrize("text", ["0.1,0.5,1%", "1%,0.5", "0.1:1%:0.1%", "0:1%:0.1"])
def test_a_percent_sign_after_only_some_values_is_rejected(text):
    with pytest.raises(ValueError, match="ambiguous"):
        parse_losses(text)
    with pytest.raises(ValueError, match="ambiguous"):
        parse_vary(f"link.loss={text}")
    with pytest.raises(typer.BadParameter, match="ambiguous"):
        parse_numbers(text, fraction, "--loss", "0,10%")


def test_a_unit_after_only_some_times_is_rejected():
    with pytest.raises(ValueError, match="20 can mean 20ms"):
        periods_s("20,50ms", tick_s=0.001)
    with pytest.raises(ValueError, match="1 can mean 1s"):
        parse_vary("link.delay_ms=1,2s")


def test_a_number_that_means_the_same_needs_no_unit():
    assert parse_losses("0,10%") == [0, 0.1]
    assert periods_s("0.5,1s", tick_s=0.001) == [0.5, 1]
    assert parse_vary("link.delay_ms=1,2ms") == parse_vary("link.delay_ms=1,2")
    assert parse_vary("params.wait=1,2ms")[0].values == ("1", "2ms")
