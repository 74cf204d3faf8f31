"""The specification's vectors of compact frames with copies, and damaged forms of them."""

import json
from pathlib import Path
from random import Random

import protocol
from protocol.wire.frames import seal

SPECIFICATION = Path(protocol.__file__).with_name("README.md").read_text("utf-8")
VECTORS = json.loads(SPECIFICATION.partition("```json ring\n")[2].partition("```")[0])
FRAMES = [bytes.fromhex(vector["frame"]) for vector in VECTORS]


def damaged_frames(count):
    """Yield frames with changed, missing or further bytes. A valid CRC lets them be parsed."""
    rng = Random(1)
    for _ in range(count):
        body = bytearray(rng.choice(FRAMES)[:-4])
        for _ in range(rng.randint(1, 4)):
            body[rng.randrange(len(body))] = rng.choice((0, 0x7C, 0xFF, rng.randrange(256)))
        body[0] = rng.randrange(0x80) if rng.random() < 0.2 else body[0] & 0x7F
        size = rng.choice((len(body), len(body), rng.randint(1, len(body)), rng.randint(1, 300)))
        yield seal(bytes(body + rng.randbytes(300))[:size])
