"""The resolved scenario as a wire-1 board reads it.

Later features are omitted from the JSON unless they are used. A scenario without them therefore
has the same keys and the same digest as in release 02fa7b8, apart from the `rig` table.
"""

import json
from collections.abc import Iterator
from typing import Any

from protocol.robot.canonical_json import canonical_json
from protocol.robot.events import SensorFault
from protocol.robot.scenario import Scenario, ScenarioError, digest_input
from protocol.robot.sensors import SHIFTS
from protocol.wire.wiring import Rig

_KEYS = {
    "": "name description run election link event board link_names realtime",
    "run": "seed ticks tick_s substeps fallen_below pace",
    "election": "enabled period_ticks rounds disabled_holds incomplete rule",
    "realtime": "ticks_per_round settle_ticks ahead_ticks_max age_ticks_max missed",
    "board": (
        "joint controls reference_rad initial_rad lumped_delay_ticks imu force_plate controller"
        " servo unattended link clock sensors actuator passive foot ticks_per_period"
    ),
    "servo": "kp_nm_rad kd_nm_s_rad ki_nm_rad_s g_servo gravity_weight torque_limit_nm",
    "link": "mass_kg length_m com_m inertia_kg_m2",
    "clock": "skew_ppm jitter_s start_up_ticks start_up_jitter_ticks overrun_ticks",
    "actuator": "torque_rate_nm_s torque_step_nm lag_s hold_ticks",
    "sensors": (
        "encoder_step_rad encoder_offset_rad differentiates joint_rate_filter_s"
        " joint_rate_noise_rad_s_per_sqrt_hz imu_noise_rad_per_sqrt_hz"
        " imu_rate_noise_rad_s_per_sqrt_hz imu_bias_rad imu_rate_bias_rad_s"
    ),
}
"""The keys of 02fa7b8, by table."""
_EVENTS = ("link", "heal", "reference", "push", "sensor", "unplug", "plug")


def check_supported(scenario: Scenario) -> None:
    """Raise `ScenarioError` for the first feature that 02fa7b8 could not express."""
    if scenario.rig.transport == "datagram":
        raise ScenarioError('a wire-1 board does not support rig.transport = "datagram"; remove it')
    values = json.loads(digest_input(scenario))
    kinds = (event.command.__struct_config__.tag for event in scenario.events)
    events = (f"the event {kind}" for kind in kinds if kind not in _EVENTS)
    faults = (event.command for event in scenario.events if isinstance(event.command, SensorFault))
    shifts = (f"the sensor fault {each.fault}" for each in faults if each.fault in SHIFTS)
    for feature in (*events, *shifts, *_later_keys(values, "", "")):
        table, _, key = feature.rpartition(".")
        if key in ("heard", "load_stiffness_nm_rad"):
            raise ScenarioError(
                f"{table}: a wire-1 board cannot use gains based on m g h;"
                " set kp_nm_rad and format = 1"
            )
        raise ScenarioError(f"a wire-1 board does not support {feature}; remove it")


def old_scenario(scenario: Scenario, rig: Rig) -> bytes:
    """Return the JSON for a wire-1 board that connects to `rig`."""
    address = {"name": rig.name, "host": rig.host, "base_port": rig.base_port}
    values = json.loads(digest_input(scenario))
    return canonical_json({**values, "rig": {**address, "sources": scenario.rig.sources}})


def _later_keys(values: dict[str, Any], table: str, path: str) -> Iterator[str]:
    for key, value in values.items():
        if key not in _KEYS[table].split():
            yield path + key
        elif key == "board":
            for board in value:
                yield from _later_keys(board, key, f"board.{board['joint']}.")
        elif key in _KEYS and isinstance(value, dict):
            yield from _later_keys(value, key, f"{path}{key}.")
