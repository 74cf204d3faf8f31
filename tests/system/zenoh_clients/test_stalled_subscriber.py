"""Zenoh's close times out if a subscriber has stopped reading, which must not fail the run."""

from unittest.mock import Mock

import pytest
import zenoh

from module_agent.process import runtime
from plant_server import __main__ as plant


@pytest.mark.parametrize("closing", [plant._closing, runtime._closing])
def test_a_timeout_of_close_neither_raises_nor_hides_an_error(closing):
    session = Mock(**{"close.side_effect": zenoh.ZError("close operation timed out")})
    with closing(session):
        session.close.assert_not_called()
    with pytest.raises(KeyError), closing(session):
        raise KeyError
    assert session.close.call_count == 2
