"""Random scenarios that combine everything that the native tick loop implements."""

import tomllib
from importlib.resources import files
from itertools import combinations
from pathlib import Path
from random import Random
from typing import Any

from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.robot.sensors import FAULTS

Table = dict[str, Any]
TICKS = 300
ATTEMPTS = 50
PLANAR_EVENTS = ("tilt", "translation", "load")


def random_scenario(
    seed: int,
    *,
    legs: int = 1,
    spare_links: bool = False,
    own_timers: bool = False,
    compact_ring: bool = False,
) -> Scenario:
    """Return the first valid scenario of a seed. Many of them fall, as they should."""
    rng, errors = Random(seed), []
    for _ in range(ATTEMPTS):
        tables = random_tables(rng) if legs == 1 else _biped_tables(rng)
        bus = tables.get("bus")
        if (spare_links or compact_ring) and not add_spare_links(rng, tables, legs):
            continue
        if compact_ring:
            tables["run"]["link_frame"] = "compact"
            tables |= {"bus": bus | {"per": "cable", "every_ticks": 1}} if bus else {}
        if own_timers:
            add_own_timers(rng, tables)
        try:
            return resolved(WrittenScenario(Path(f"random-{seed}.toml"), tables, []))
        except ScenarioError as error:
            errors.append(str(error))
    raise AssertionError("\n".join(errors))


def add_spare_links(rng: Random, tables: Table, legs: int) -> bool:
    """Add spare links, and faults on any link. Return False if the robot is too small for one."""
    if legs == 1:
        body = [f"{board['parent']}-{board['joint']}" for board in tables["board"][1:]]
        pairs = combinations((board["joint"] for board in tables["board"]), 2)
        candidates = [link for link in map("-".join, pairs) if link not in body]
    else:
        body = ["left_ankle-left_knee", "right_knee-right_hip"]
        candidates = ["left_ankle-left_hip", "right_ankle-right_hip"]
    spares = rng.sample(candidates, min(len(candidates), rng.choice((1, 1, 2, 3))))
    if not spares:
        return False
    tables["network"] = tables.get("network", {}) | {"spare_links": spares}
    tables["run"]["link_frame"] = "full"
    tables.pop("bus", None)
    tables["election"] |= _some(rng, 0.4, incomplete="keep-last")
    for board in rng.sample(tables["board"], rng.randint(0, 2)):
        late_s = sorted({_ms(rng, 0, TICKS - 1) for _ in range(40)})
        board.setdefault("clock", {})["overrun_at_s"] = late_s
    for link in rng.choices(body + spares, k=rng.randint(1, 4)):
        if rng.random() < 0.7:
            fault = {"do": "cut", "one_way": rng.random() < 0.3}
        else:
            fault = {"do": "faults", **_link_faults(rng)}
        timing = {"at_s": _ms(rng, 0, TICKS - 130), "duration_s": _ms(rng, 1, 120)}
        ends = rng.sample(link.split("-"), 2)
        tables["event"].append(fault | timing | {"link": "-".join(ends)})
    return True


def add_own_timers(rng: Random, tables: Table) -> None:
    """Give the boards own timers, most with an offset and a skew, and some with overruns."""
    election, boards = tables["election"], tables["board"]
    for key in ("enabled", "medium", "range"):
        election.pop(key, None)
    election["rounds"] = 2 * len(boards) + 2
    period_ms = election["rounds"] + rng.choice((1, 2, 9, 40))
    election |= {"timer": "free", "period_s": period_ms / 1000}
    if election.get("protocol") != "quorum":
        election |= _some(rng, 0.7, timer="gossip") | _some(rng, 0.3, incomplete="keep-last")
    offset_ms_max = rng.choice((2, 2 * period_ms))
    for board in boards:
        clock = board.setdefault("clock", {})
        clock |= _some(rng, 0.7, offset_ms=rng.randint(0, offset_ms_max))
        clock |= _some(rng, 0.7, skew_ppm=rng.choice((-1e4, 1e4, rng.uniform(-1e4, 1e4))))
        clock |= _some(rng, 0.3, overrun_at_s=sorted({_ms(rng, 0, TICKS - 1) for _ in range(60)}))
    reboot = {"do": "unplug", "joint": rng.choice(boards)["joint"], "duration_s": _ms(rng, 1, 40)}
    tables["event"] += [reboot | {"at_s": _ms(rng, 0, 150)}] * rng.randint(0, 1)


def _some(rng: Random, share: float, **keys: Any) -> Table:
    return {key: value for key, value in keys.items() if rng.random() < share}


def _ms(rng: Random, low: int, high: int) -> float:
    """Return a whole number of milliseconds, in seconds."""
    return rng.randint(low, high) / 1000


def random_tables(rng: Random) -> Table:
    """Return the tables of a scenario, which may be invalid."""
    boards = _boards(rng)
    run = {
        "duration_s": TICKS / 1000,
        "seed": rng.randrange(2**31),
        "substeps": rng.choice(("auto", "auto", 3)),
        "arithmetic": rng.choice(("libm", "portable")),
        "link_frame": rng.choice(("full", "full", "compact")),
        "fallen_below": rng.choice((0.5, 0.5, 0.97)),
    }
    if rng.random() < 0.1:
        run["engine"] = "mujoco"
    tables = {
        "run": run,
        "election": _election(rng),
        "failsafe": {"mode": rng.choice(("basic", "fail-operational"))},
        "unattended": rng.choice(
            (
                {"how": "limp"},
                {"how": "braked"},
                {"how": "passive", "stiffness_nm_rad": 200.0, "damping_nm_s_rad": 1.0},
            )
        ),
        "board": boards,
        "link": [_link_faults(rng)] if len(boards) > 1 and rng.random() < 0.5 else [],
        "event": [_event(rng, boards) for _ in range(rng.randint(0, 8))],
    }
    if len(boards) > 1 and rng.random() < 0.4:
        tables["bus"] = _bus(rng)
    if rng.random() < 0.1:
        tables["socket"] = [{"name": "neck", "segment": boards[-1]["link"]["name"]}]
        plug = {"at_s": _ms(rng, 0, 100), "do": "plug", "joint": "neck", "module": "head"}
        tables["event"] += [plug, {"at_s": _ms(rng, 150, 280), "do": "unplug", "joint": "neck"}]
    for board in rng.sample(boards, rng.randint(0, len(boards))):
        board.setdefault("actuator", {})["armature_kg_m2"] = rng.choice((0.02, 0.5, 20.0))
    if timeout_ms := Random(run["seed"]).choice((0, 0, 0, 1, 3, 10)):
        tables["network"] = {"neighbour_timeout_ms": timeout_ms}
    return tables


def _biped_tables(rng: Random) -> Table:
    """Return the robot `biped` with random hardware and one-sided faults."""
    tables = tomllib.loads(files("decmesh.scenarios").joinpath("biped.toml").read_text())
    planar = random_tables(rng)
    shared = "run", "failsafe", "unattended", "bus", "network"
    tables |= {key: planar[key] for key in shared if key in planar}
    tables["run"] |= {"engine": "mujoco", "ground_friction": rng.choice((1.0, 0.1))}
    tables["election"] = {"period_s": _ms(rng, 20, 80)}
    tables["body"]["others"] = rng.choice(("boards", "boards", "rigid"))
    tables["link"] = [_link_faults(rng)] * rng.randint(0, 1)
    for board in tables["board"]:
        board["imu"] = board["joint"] == "hip" or rng.random() < 0.3
        board["force_plate"] = board["joint"] == "ankle" and rng.random() < 0.7
        hardware = _hardware(rng, board)
        board.update(hardware | {"actuator": board["actuator"] | hardware.get("actuator", {})})
    boards = [
        board
        | {"joint": f"{side}_{board['joint']}", "link": {"name": f"{side}_{board['link']['name']}"}}
        | ({"parent": f"{side}_{tables['board'][i - 1]['joint']}"} if i else {})
        for side in ("left", "right")
        for i, board in enumerate(tables["board"])
    ]
    if tables["body"]["others"] == "boards":
        holder = {"joint": "right_hip_roll", "link": {"name": "trunk"}}
        boards.append(holder | {"imu": False, "force_plate": False})
    events = [_event(rng, boards) for _ in range(rng.randint(2, 10))]
    tables["event"] = [event for event in events if event["do"] not in PLANAR_EVENTS]
    push = {"do": "push", "segment": "trunk", "force_n": rng.choice((50.0, 1500.0))}
    tables["event"].append(push | {"at_s": _ms(rng, 0, 100), "direction_deg": rng.uniform(0, 360)})
    roll = {"do": "sensor", "joint": "right_hip", "sensor": "roll", "fault": rng.choice(FAULTS[1:])}
    tables["event"].append(roll | {"at_s": _ms(rng, 0, 100)})
    return tables


def _election(rng: Random) -> Table:
    timing = {"period_s": _ms(rng, 20, 80), "rounds": 8}
    wireless = {"medium": "wireless", "range": rng.choice((1, 2))}
    return timing | rng.choice(({}, {}, {"enabled": False}, {"protocol": "quorum"}, wireless))


def _boards(rng: Random) -> list[Table]:
    size = rng.choice((1, 2, 3, 3, 4, 5))
    parents = [rng.choice((i - 1, i - 1, rng.randrange(i))) for i in range(1, size)]
    boards = []
    for index in range(size):
        length_m, initial_deg = rng.uniform(0.3, 0.5), rng.uniform(-8.0, 8.0)
        board = {
            "joint": f"j{index}",
            "controls": rng.choice(("body-sway", "joint-angle", "link-orientation")),
            "initial_deg": initial_deg,
            "imu": index not in parents or rng.random() < 0.2,
            "force_plate": index == 0 and rng.random() < 0.7,
            "servo": {"gravity_weight": 0.8, "kd_s": rng.choice((0.05, 0.1, 0.25))}
            | _some(rng, 0.3, torque_limit_nm=rng.uniform(2.0, 50.0), ki_per_s=0.2),
            "link": {
                "name": f"s{index}",
                "mass_kg": rng.uniform(3.0, 15.0),
                "length_m": length_m,
                "com_m": length_m * rng.uniform(0.4, 0.8),
            },
        }
        if index:
            board["parent"] = f"j{parents[index - 1]}"
        elif rng.random() < 0.5:
            board["foot"] = {"ahead_m": rng.uniform(0.02, 0.2), "behind_m": rng.uniform(0.02, 0.1)}
        boards.append(board | _hardware(rng, board))
    return boards


def _hardware(rng: Random, board: Table) -> Table:
    sensors = _some(rng, 0.5, encoder_bits=14, encoder_offset_deg=0.1)
    sensors |= _some(rng, 0.5, torque_noise_nm_per_sqrt_hz=0.01)
    sensors |= rng.choice(
        (
            {"joint_rate_noise_deg_s_per_sqrt_hz": 0.01},
            {"joint_rate": "encoder"},
            {"joint_rate": "encoder", "joint_rate_filter_ms": 5.0},
        )
    )
    if board["imu"]:
        sensors |= _some(rng, 0.5, imu_bias_deg=0.2, imu_rate_bias_deg_s=0.05, imu_height_m=0.1)
        sensors |= _some(rng, 0.5, imu_noise_deg_per_sqrt_hz=0.002, imu_force_bias_m_s2=0.1)
        sensors |= _some(rng, 0.5, imu_rate_noise_deg_s_per_sqrt_hz=0.007)
        sensors |= _some(rng, 0.5, imu_force_noise_m_s2_per_sqrt_hz=0.001)
    if board["force_plate"]:
        sensors |= _some(rng, 0.5, foot_force_noise_n_per_sqrt_hz=0.1)
        sensors |= _some(rng, 0.5, foot_cop_noise_m_per_sqrt_hz=1e-5)
    clock = _some(rng, 0.5, skew_ppm=rng.uniform(-1e4, 1e4), jitter_ms=0.2, start_up_ms=15.0)
    margin_deg = rng.uniform(0.05, 1.0)
    hardware = _some(
        rng,
        0.4,
        sensors=sensors,
        clock=clock | _some(rng, 0.5, overrun_at_s=[0.05, 0.051]),
        actuator=_some(rng, 0.6, torque_rate_nm_s=500.0, torque_step_nm=0.1, lag_ms=2.0),
        passive=_some(rng, 0.5, stiffness_nm_rad=20.0, damping_nm_s_rad=0.2, friction_nm=0.5),
        estimators={"gravity_gain": 0.2, "tilt_gain": 0.5, "contact_gain": 0.3},
    )
    if board["controls"] == "joint-angle" and rng.random() < 0.6:
        start_deg = board["initial_deg"]
        hardware["stops"] = {"low_deg": start_deg - margin_deg, "high_deg": start_deg + margin_deg}
    return hardware


def _link_faults(rng: Random) -> Table:
    faults = _some(rng, 0.4, delay_ms=2.0, jitter_ms=3.0, duplicate=0.2, reorder=0.2, corrupt=0.1)
    bursts = {"burst_start": 0.02, "burst_end": 0.2} if rng.random() < 0.4 else {}
    return {"link": "all", "loss": rng.uniform(0.0, 0.4)} | faults | bursts


def _bus(rng: Random) -> Table:
    kind = rng.choice(("can", "can-fd", "can-fd", "rs485", "uart"))
    bus = {"kind": kind} | _some(
        rng,
        0.4,
        queue_frames=rng.randint(2, 8),
        background_load=rng.uniform(0.05, 0.6),
        every_ticks=rng.randint(2, 5),
        ready_ms=0.4,
        gap_bits=20,
    )
    if kind.startswith("can") and rng.random() < 0.4:
        bus["arbitration"] = "slots"
    if kind != "uart":  # This draw leaves the rest of each seed's robot unchanged.
        bus["per"] = Random(str(bus)).choice(("robot", "limb", "cable"))
    return bus


def _event(rng: Random, boards: list[Table]) -> Table:
    board = rng.choice(boards)
    joint, segment = {"joint": board["joint"]}, {"segment": board["link"]["name"]}
    lasting = {"duration_s": _ms(rng, 1, 120)}
    stimulus = {"stimulus": {"kind": "raised-cosine", "out_s": _ms(rng, 50, 200)}}
    events = [
        {"do": "push", "force_n": rng.uniform(-300.0, 300.0), **segment, **lasting},
        {"do": "wrench", "forward_n": 20.0, "moment_nm": -3.0, **segment, **stimulus},
        {"do": "tilt", "peak_to_peak_deg": 2.0, **stimulus},
        {"do": "translation", "peak_to_peak_m": 0.01, **stimulus},
        {"do": "load", "mass_kg": 4.0, **segment},
        {"do": "reference", "reference_deg": 3.0, **joint},
        {"do": "unplug", **joint, **lasting},
        *({"do": "sensor", **joint, **lasting, **_sensor_fault(rng, board)} for _ in range(6)),
        *({"do": "motor", **joint, **_motor_fault(rng)} for _ in range(4)),
    ]
    if "parent" in board:
        link = f"{board['parent']}-{board['joint']}"
        events.append({"do": "cut", "link": link, "one_way": rng.random() < 0.3, **lasting})
        events.append({"do": "faults", **_link_faults(rng), **lasting})
    return {"at_s": _ms(rng, 0, TICKS - 130), **rng.choice(events)}


def _sensor_fault(rng: Random, board: Table) -> Table:
    sensors = ["encoder", "torque", "all"]
    sensors += ["imu"] * board["imu"] + ["foot"] * board["force_plate"]
    single = [sensor for sensor in sensors if sensor != "all"]
    faults = (
        *({"fault": fault} for fault in ("off", "stuck", "garbage")),
        {"fault": "slow", "period_ms": float(rng.randint(2, 9))},
        {"fault": "delayed", "delay_ms": float(rng.randint(1, 30))},
        {"fault": "intermittent", "probability": 0.3},
        *({"fault": fault, "sensor": rng.choice(single)} for fault in ("offset", "drift")),
    )
    return {"sensor": rng.choice(sensors), **rng.choice(faults)}


def _motor_fault(rng: Random) -> Table:
    fault: Table = {"fault": rng.choice(("off", "weak", "stuck", "jammed"))}
    if fault["fault"] == "weak":
        fault["share"] = rng.choice((0.0, 0.002, 0.05))
    return fault | ({"duration_s": _ms(rng, 1, 120)} if rng.random() < 0.8 else {})
