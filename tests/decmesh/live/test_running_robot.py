"""The packet loss that the page derives from two successive status replies."""

from decmesh.live.running_robot import status_curves, status_point


def status(tick, received):
    """Return a status in which ankle and knee run and the hip is absent; links are by receiver."""
    pairs = [("knee", "ankle"), ("ankle", "knee"), ("hip", "knee"), ("knee", "hip")]
    running = [{"joint": joint, "answered_tick": tick} for joint in ("ankle", "knee")]
    return {
        "tick": tick,
        "tick_s": 0.001,
        "segments": [],
        "boards": [*running, {"joint": "hip"}],
        "links": [
            {"from": a, "to": b, "heard": n} for (a, b), n in zip(pairs, received, strict=True)
        ],
    }


def test_loss_is_ordered_as_in_playback_and_unknown_without_a_board():
    previous, current = status(0, [0, 0, 0, 0]), status(8, [8, 6, 0, 0])
    loss = zip(status_curves(current)[-1].names, status_point(current, previous)[-4:], strict=True)
    assert list(loss) == [
        ("ankle → knee", 25.0),
        ("knee → ankle", 0.0),
        ("knee → hip", None),
        ("hip → knee", None),
    ]
