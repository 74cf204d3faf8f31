"""Tests of the rule that maps table keys to struct fields by their unit suffix."""

from math import radians

import pytest
from msgspec import Struct
from pydantic import BaseModel

from decmesh.scenario.schema.units import spec_of, table_of


class Keys(BaseModel):
    gain: float = 0.0
    rate_deg_s: float = 0.0
    lag_ms: float = 0.0
    delay_ms: float = 0.0
    limit_deg: float | None = None


class MoreKeys(Keys):
    width_mm: float = 0.0


class Fields(Struct):
    gain: float
    rate_rad_s: float
    lag_s: float
    delay_ticks: int
    limit_rad: float | None


def test_suffixes_convert_in_both_directions() -> None:
    keys = {"gain": 2.0, "rate_deg_s": 0.7, "lag_ms": 4.1, "delay_ms": 0.3}
    spec = spec_of(Keys(**keys), Fields, 0.1)
    assert spec == Fields(2.0, radians(0.7), 4.1 / 1e3, 3, None)
    assert table_of(Keys, spec, 0.1) == keys


def test_a_key_without_a_field_is_an_error_unless_it_is_handled() -> None:
    spec = spec_of(MoreKeys(), Fields, 1.0, skip={"width_mm"})
    assert table_of(MoreKeys, spec, 1.0, width_mm=3.0) == {"width_mm": 3.0}
    with pytest.raises(TypeError, match="Fields has no field for the key 'width_mm'"):
        spec_of(MoreKeys(), Fields, 1.0)
    with pytest.raises(TypeError, match="Fields has no field for the key 'width_mm'"):
        table_of(MoreKeys, spec, 1.0)
