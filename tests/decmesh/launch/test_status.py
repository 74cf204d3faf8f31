"""The status names only the boards that are late or missing."""

from decmesh.launch.status import render_status
from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from tests.plant_server.plant import ANKLE, HIP, JOINTS, KNEE, open_tick, plant, run_tick


def headline(lockstep, watch=None):
    return next(render_status(status(lockstep, watch or PlantWatch(list(JOINTS)))))


def test_a_healthy_robot_waits_for_no_board_even_while_a_tick_is_open():
    lockstep = plant()
    run_tick(lockstep)
    assert headline(lockstep) == "tick 1 (0.001 s)"
    open_tick(lockstep)
    assert headline(lockstep) == "tick 1 (0.001 s)"
    assert status(lockstep, PlantWatch(list(JOINTS))).waits_for == list(JOINTS)


def test_the_warm_up_is_named():
    lockstep = plant(warm_up_ticks=5)
    open_tick(lockstep)
    assert headline(lockstep) == "tick -5 (-0.005 s); warm-up"


def test_a_late_board_is_named():
    lockstep, watch = plant(), PlantWatch(list(JOINTS))
    open_tick(lockstep)
    watch.late = [KNEE]
    assert headline(lockstep, watch).endswith("; waits for knee")


def test_before_the_start_only_the_missing_board_is_named():
    lockstep, watch = plant(present=()), PlantWatch(list(JOINTS))
    watch.begun, watch.enrolled = False, {ANKLE, HIP}
    line, boards, *_ = render_status(status(lockstep, watch))
    assert line == "tick 0 (0.000 s); not started; waits for knee"
    assert not isinstance(boards, str)
    assert list(boards.columns[2].cells) == ["enrolled", "absent", "enrolled"]
    watch.enrolled, watch.unlinked = {ANKLE, KNEE, HIP}, [KNEE]
    assert headline(lockstep, watch).endswith("; waits for the links of knee")


def test_an_unplugged_board_is_named_only_while_it_is_being_plugged_in():
    lockstep, watch = plant(present=(ANKLE, HIP)), PlantWatch(list(JOINTS))
    run_tick(lockstep)
    assert "knee" not in headline(lockstep, watch)
    watch.plugs.begin(KNEE, "plug", 0.0)
    assert headline(lockstep, watch).endswith("; waits for knee")
