"""Write an animated GIF frame by frame; Pillow's own writer keeps all frames in memory."""

from collections.abc import Iterable
from typing import IO

import numpy as np
from numpy.typing import NDArray
from PIL import GifImagePlugin, Image

UNCHANGED = 255
"""The transparent palette index, which shows the previous frame and compresses well."""
KEEP_PREVIOUS = 1
"""GIF disposal method."""
TRAILER = b";"


def write_gif(file: IO[bytes], frames: Iterable[NDArray[np.uint8]], frame_ms: float) -> None:
    """Write RGB frames, each (height, width, 3), as an endless loop. Raises OSError."""
    previous = None
    for pixels in frames:
        image = Image.fromarray(pixels).quantize(UNCHANGED)
        image.putpalette(bytes(image.getpalette() or ()).ljust(3 * (UNCHANGED + 1), b"\0"))
        if previous is None:
            file.writelines(GifImagePlugin.getheader(image, info={"loop": 0})[0])
        else:
            image.paste(UNCHANGED, mask=Image.fromarray((pixels == previous).all(axis=2)))
        file.writelines(
            GifImagePlugin.getdata(
                image,
                duration=frame_ms,
                disposal=KEEP_PREVIOUS,
                transparency=UNCHANGED,
                include_color_table=True,
            )
        )
        previous = pixels
    file.write(TRAILER)
