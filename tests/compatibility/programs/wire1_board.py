"""A wire-1 knee board, independent of decmesh, with the control law of `smallest_board.py`."""

import hashlib
import json
import secrets
import sys
import zlib
from pathlib import Path
from queue import Empty, SimpleQueue

import msgpack
import zenoh

NO_TICK = -(2**31)
OBSERVATION, LINK, TORQUE, END = 1, 2, 3, 4
NEIGHBOURS = ("ankle", "hip")


def pack(*elements):
    body = msgpack.packb([1, *elements])
    return body + zlib.crc32(body).to_bytes(4, "little")


def unpack(sample):
    payload = sample.payload.to_bytes()
    _, *elements = msgpack.unpackb(payload[:-4])
    assert pack(*elements) == payload
    return elements


scenario = json.loads(Path(sys.argv[1]).read_bytes())
rig = scenario.pop("rig")
digest = hashlib.sha256(json.dumps(scenario, sort_keys=True, separators=(",", ":")).encode())
segment = scenario["board"][1]["link"]
body = [segment[key] for key in ("mass_kg", "length_m", "com_m", "inertia_kg_m2")]
plant, below, own = (f"tcp/{rig['host']}:{rig['base_port'] + offset}" for offset in range(3))
settings = {
    "listen": {"endpoints": [own]},
    "connect": {"endpoints": [plant, below]},
    "scouting": {"multicast": {"enabled": False}, "gossip": {"enabled": False}},
    "transport": {"link": {"tx": {"lease": 3_600_000}}},
}
prefix, boot, inbox = f"dec/v1/{rig['name']}", secrets.randbits(63), SimpleQueue()

with zenoh.open(zenoh.Config.from_json5(json.dumps(settings))) as session:
    for key in ("plant/knee/observation", "plant/@end", "ankle/link/knee", "hip/link/knee"):
        session.declare_subscriber(f"{prefix}/{key}", inbox.put)
    links = [session.declare_publisher(f"{prefix}/knee/link/{name}") for name in NEIGHBOURS]
    token = session.liveliness().declare_token(f"{prefix}/knee/@alive/{boot:016x}")
    kind = tick = None
    while kind != END:
        try:
            kind, fields = unpack(inbox.get(timeout=0.1 if tick is None else None))
        except Empty:
            links_up = sum(link.matching_status.matching << n for n, link in enumerate(links))
            request = pack(rig["name"], "knee", 0, digest.digest(), boot, links_up, 0, *body)
            for reply in session.get("dec/@enrol", payload=request, timeout=0.1):
                assert reply.ok is None or unpack(reply.ok)[0] == 0
            continue
        assert len(fields) == {OBSERVATION: 12, LINK: 16, END: 2}[kind]
        if kind == OBSERVATION:
            head, (tick, angle_rad, rate_rad_s) = fields[:3], fields[2:5]
            frame = pack(LINK, [*head, NO_TICK, -1, 0, 0.0, 0, NO_TICK, *[0.0] * 7])
            for link in links:
                link.put(frame)
            receipts = [[0, zlib.crc32(frame[:-4]), 0]] * len(links)
            torque_nm = -400.0 * angle_rad - 60.0 * rate_rad_s
            state = [torque_nm, 2, 0, 0.0, -1, 0, 0.0, 0, tick % 16, 0, receipts]
            session.put(f"{prefix}/knee/torque", pack(TORQUE, [*head, *state]))
