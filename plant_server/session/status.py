"""Builds the status reply of a running robot. No I/O."""

from typing import Any

from plant_server.body.support import LEVEL
from plant_server.bus.robot_bus import RobotBus
from plant_server.session.lockstep import Lockstep
from plant_server.session.plant import Plant
from plant_server.session.pose import com_m, segments_m
from plant_server.session.queued import QueuedState
from plant_server.session.realtime import RealtimeDriver
from plant_server.session.watch import PlantWatch
from protocol.robot.events import PERFECT, values_of
from protocol.robot.states import State
from protocol.wire.frames import NO_EPOCH

ABSENT = "absent"
ONE_WAY_AFTER_TICKS = 100
"""A link counts as one-way if its frames go unacknowledged for longer; no link delay is as long."""


def status(driver: Lockstep | RealtimeDriver, watch: PlantWatch) -> dict[str, Any]:
    """Return the robot's status as a JSON-compatible dictionary."""
    plant, joints, plugs = driver.plant, watch.joints, watch.plugs
    waiting_for = driver.waiting_for if isinstance(driver, Lockstep) else []
    reply: dict[str, Any] = {
        "tick": plant.tick,
        "tick_s": plant.config.run.tick_s,
        "ticks": plant.config.run.ticks,
        "held": watch.pace is not None and watch.pace.holds(plant.tick),
        "pace": watch.pace and watch.pace.pace,
        "segments": list(plant.config.segment_names),
        "segments_m": segments_m(plant.body),
        "parents": list(plant.config.structure.parents),
        "trunk": plant.config.structure.trunk,
        "angles_rad": plant.body.angles_rad,
        "rates_rad_s": plant.body.rates_rad_s,
        "torques_nm": plant.body.torques_nm,
        "orientations_rad": plant.body.orientations_rad(),
        "com_m": com_m(plant.body),
        "lengths_m": [segment.length_m for segment in plant.body.chain.segments],
        "coms_m": [segment.com_m for segment in plant.config.segment_specs],
        "waits_for": [joints[board] for board in waiting_for or plugs.waited_for],
        "late": [joints[board] for board in watch.late],
        "missing": [joints[board] for board in _missing(plant, watch)],
        "unlinked": [joints[board] for board in watch.unlinked],
        "begun": watch.begun,
        "to_do": list(plugs.instructions()),
        "sides": [[joints[board] for board in side] for side in plant.roster.sides()],
        "boards": [_board(plant, watch, board) for board in range(len(joints))],
        "sensor_faults": [
            {"joint": joint, "sensor": sensor, "fault": fault}
            for board, joint in enumerate(joints)
            for sensor, fault in plant.sensors.faults(board, plant.tick).items()
        ],
        "links": [
            {
                "from": joints[sender],
                "to": joints[receiver],
                "faults": {
                    name: value
                    for name, value in parameters._asdict().items()
                    if value != getattr(PERFECT, name)
                },
                "one_way": _is_one_way(plant, sender, receiver),
                "heard": _consumed_frames(plant, sender, receiver),
            }
            for (sender, receiver), parameters in plant.roster.links.items()
        ],
        "storms": [flood._asdict() for flood in watch.floods.active],
        "events": plant.events_recorded,
    }
    if plant.sockets.boards:
        reply["queued_coms_m"] = QueuedState(plant, plugs, plant.tick + 1).coms_m()
    return reply | _optional(driver, joints)


def _missing(plant: Plant, watch: PlantWatch) -> list[int]:
    """Return the boards that the plant expects, at the start or after a plug, to enrol."""
    if watch.begun:
        expected = filter(watch.plugs.starting, watch.plugs.waited_for)
        return [board for board in expected if board not in watch.enrolled]
    ignored = watch.enrolled | plant.sockets.boards
    return [board for board in range(plant.size) if board not in ignored]


def _optional(driver: Lockstep | RealtimeDriver, joints: list[str]) -> dict[str, Any]:
    """Return the entries that only some robots have."""
    plant = driver.plant
    entries: dict[str, Any] = {}
    support = plant.body.support
    if support is not LEVEL:
        entries["support"] = {
            "tilt_rad": support.tilt_rad,
            "translation_m": support.translation_m,
        }
    foot, sole = plant.body.foot, plant.config.foot
    if foot is not None and sole is not None:
        entries["foot"] = {**foot._asdict(), "ahead_m": sole.ahead_m, "behind_m": sole.behind_m}
    if plant.bus is not None:
        entries["bus"] = _bus(plant.bus, joints)
    if isinstance(driver, RealtimeDriver):
        entries["realtime"] = _realtime(driver, joints)
    return entries


def newest_events(plant: Plant) -> dict[str, Any]:
    """Return the latest recorded events and the total number of events."""
    newest = [[tick, values_of(event)] for tick, event in plant.newest_events]
    return {"recorded": plant.events_recorded, "newest": newest}


def _bus(bus: RobotBus, joints: list[str]) -> dict[str, Any]:
    """Return running totals, whose differences give the load and losses of any interval."""
    settled = bus.last.settled if bus.last else {}
    return {
        "title": bus.layout.settings.title,
        "load": bus.last.load if bus.last else 0.0,
        "busy_s": bus.busy_ns / 1e9,
        "elapsed_s": bus.ticks * bus.layout.tick_s,
        "links": [
            {
                "from": joints[sender],
                "to": joints[receiver],
                **{key: getattr(tally, key) for key in ("sent", "delivered", "late", "dropped")},
            }
            for (sender, receiver), tally in bus.tallies.items()
        ],
        "frames": [
            {
                "from": joints[link[0]],
                "to": joints[link[1]],
                "tick": tick,
                "status": delivery.name.lower(),
            }
            for (link, tick), delivery in settled.items()
        ],
    }


def _realtime(driver: RealtimeDriver, joints: list[str]) -> list[dict[str, Any]]:
    """Return each board's deadline statistics and the age of its torque."""
    plant = driver.plant
    return [
        {
            "joint": joint,
            "rate_hz": 1.0 / (period * plant.config.run.tick_s),
            "periods": tally.periods,
            "missed": tally.missed,
            "late_ms_max": tally.late_us_max / 1e3,
            "torque_age_ticks": None if latest is None else plant.tick - sent_tick,
            "stale_ticks": stale,
            "stale": latest is not None and expired,
        }
        for joint, period, tally, latest, sent_tick, stale, expired in zip(
            joints,
            driver.cadence.ticks_per_period,
            driver.tallies,
            plant.latest,
            driver.sent_ticks,
            driver.stale_ticks,
            driver.stale,
            strict=True,
        )
    ]


def _board(plant: Plant, watch: PlantWatch, board: int) -> dict[str, Any]:
    latest, failure = plant.latest[board], plant.telemetry.failures[board]
    entry: dict[str, Any] = {
        "joint": watch.joints[board],
        "incarnation": plant.roster.incarnations[board],
        "state": _state(plant, watch, board),
        "enabled": latest is not None and bool(latest.enabled),
        "fault": None
        if failure is None
        else {"code": failure.code, "name": failure.code.title, "text": failure.text},
        "stuck": watch.stuck[board],
        "plugging": watch.plugs.starting(board) or plant.command_queue.expects_plug(board),
        "plug_failure": watch.plugs.failure(board, "plug"),
        "unplug_failure": watch.plugs.failure(board, "unplug"),
        "counters": plant.telemetry.counters(board)._asdict(),
        "reference_rad": plant.roster.references_rad[board],
        "election": _election(plant, watch.joints, board),
    }
    if board in plant.sockets.boards:
        module = plant.sockets.modules.get(board)
        entry |= {"socket": True, "module": module and module.name}
    if latest is not None:
        entry |= {
            "answered_tick": latest.tick,
            "torque_nm": latest.torque_nm,
            "controlled_rad": latest.controlled_rad,
        }
    return entry


def _election(plant: Plant, joints: list[str], board: int) -> dict[str, Any] | None:
    """Return a board's current epoch and its best candidate after each round."""
    rounds = plant.telemetry.rounds(board)
    if not rounds or rounds[-1].epoch == NO_EPOCH:
        return None
    candidates = [[frame.round, frame.urgency, joints[frame.candidate]] for frame in rounds]
    return {"epoch": rounds[-1].epoch, "rounds": candidates}


def _consumed_frames(plant: Plant, sender: int, receiver: int) -> int:
    """Return the number of frames that a board has consumed from a sender during the run."""
    return plant.telemetry.consumed_frames(receiver, plant.roster.adjacency[receiver].index(sender))


def _state(plant: Plant, watch: PlantWatch, board: int) -> str:
    """Return the name of a board's firmware state, or "absent" if none is enrolled."""
    latest = plant.latest[board]
    if latest is not None:
        return State(latest.state).name.lower()
    enrolled = plant.roster.present(board) or board in watch.enrolled
    return State.ENROLLING.name.lower() if enrolled else ABSENT


def _is_one_way(plant: Plant, sender: int, receiver: int) -> bool:
    """Return whether the sender reports that the receiver has long been missing its frames."""
    frame = plant.latest[sender]
    if frame is None or plant.latest[receiver] is None:
        return False
    link = plant.roster.adjacency[sender].index(receiver)
    return frame.links[link].unheard_ticks > ONE_WAY_AFTER_TICKS
