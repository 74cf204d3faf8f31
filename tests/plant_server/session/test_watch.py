"""The unrecorded process state that the plant reports in its status."""

import json
from typing import Any
from zlib import decompress

from plant_server.session.control import Control
from plant_server.session.lockstep import Lockstep
from plant_server.session.watch import ENROLMENT_REQUESTS, PlantWatch
from protocol.robot.states import COUNTERS
from protocol.wire.control_requests import STATUS, encode_control_request
from protocol.wire.frames import Fault, Reason, encode
from tests.plant_server.plant import (
    ANKLE,
    HIP,
    JOINTS,
    KNEE,
    RUN,
    finish_tick,
    open_tick,
    plant,
    run_tick,
    torque_frame,
)


def get_status(lockstep: Lockstep, watch: PlantWatch) -> dict[str, Any]:
    """Return the status as a control client receives it."""
    request = encode_control_request(STATUS, 0)
    status: dict[str, Any] = json.loads(decompress(Control(lockstep, watch).answer(request)))
    return status


def test_an_enrolled_board_is_shown_as_enrolling_until_it_replies() -> None:
    lockstep, watch = plant(present=(ANKLE,)), PlantWatch(list(JOINTS))
    watch.enrolled = {ANKLE, KNEE}
    states = [board["state"] for board in get_status(lockstep, watch)["boards"]]
    assert states == ["enrolling", "enrolling", "absent"]
    run_tick(lockstep)
    states = [board["state"] for board in get_status(lockstep, watch)["boards"]]
    assert states == ["running", "enrolling", "absent"]


def test_the_status_reports_counters_faults_and_stuck_boards() -> None:
    lockstep, watch = plant(), PlantWatch(list(JOINTS))
    open_tick(lockstep)
    lockstep.report(KNEE, encode(Fault(RUN, 1, 0, 4, 0, 1, "vote answered a NoneType\nwhere")))
    index = COUNTERS.index("refused_tick")
    counted = torque_frame(0, board=HIP)._replace(counter=index, counted=17)
    lockstep.receive_torque(HIP, encode(counted))
    finish_tick(lockstep)
    watch.stuck[ANKLE] += 2
    ankle, knee, hip = get_status(lockstep, watch)["boards"]
    assert (ankle["stuck"], knee["stuck"], hip["stuck"]) == (2, 0, 0)
    assert ankle["fault"] is hip["fault"] is None
    text = "vote answered a NoneType\nwhere"
    assert knee["fault"] == {"code": 4, "name": "election no vote", "text": text}
    assert list(hip["counters"]) == list(COUNTERS)
    assert {name: count for name, count in hip["counters"].items() if count} == {"refused_tick": 17}


def test_floods_are_detected_from_rejections_by_the_plant_and_by_boards() -> None:
    lockstep, watch = plant(), PlantWatch(list(JOINTS))
    assert watch.detect_floods(10.0, lockstep.plant) == []
    for _ in range(2000):
        lockstep.plant.reject(HIP, Reason.CORRUPT)
        watch.count(ENROLMENT_REQUESTS, Reason.SIZE)
        watch.count("reports of knee", Reason.MALFORMED)
    open_tick(lockstep)
    index = COUNTERS.index("refused_range")
    counted = torque_frame(0, board=KNEE)._replace(counter=index, counted=3000)
    lockstep.receive_torque(KNEE, encode(counted))
    finish_tick(lockstep)
    expected = {
        ("frames of hip", 2000.0, Reason.CORRUPT),
        ("frames to knee", 3000.0, Reason.RANGE),
        (ENROLMENT_REQUESTS, 2000.0, Reason.SIZE),
    }
    assert set(watch.detect_floods(11.0, lockstep.plant)) == expected, (
        "the reports origin has no earlier count"
    )
    assert {tuple(flood.values()) for flood in get_status(lockstep, watch)["storms"]} == expected
    assert watch.detect_floods(12.0, lockstep.plant) == []
    assert get_status(lockstep, watch)["storms"] == []


def test_a_flood_is_logged_with_its_origin() -> None:
    lockstep, watch, lines = plant(), PlantWatch(list(JOINTS)), list[str]()
    watch.log_floods(10.0, lockstep.plant, lines.append)
    lockstep.plant.telemetry.rejected[HIP][Reason.CORRUPT] = 2000
    watch.log_floods(11.0, lockstep.plant, lines.append)
    (line,) = lines
    assert "frames of hip" in line
