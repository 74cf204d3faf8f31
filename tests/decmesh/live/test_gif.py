"""A streamed GIF decodes to its frames."""

from io import BytesIO

import numpy as np
from PIL import Image, ImageSequence

from decmesh.live.gif import write_gif


def test_frames_survive_a_round_trip():
    frames = 255 * np.random.default_rng(1).integers(0, 2, (4, 9, 12, 3), dtype=np.uint8)
    frames[2] = frames[1]
    file = BytesIO()
    write_gif(file, frames, 50)
    with Image.open(file) as image:
        decoded = [np.array(frame.convert("RGB")) for frame in ImageSequence.Iterator(image)]
    assert np.array_equal(decoded, frames)
