"""The packet loss that the page derives from two successive status replies."""

from decmesh.live.running_robot import curves_of, point_of


def status(tick, heard):
    """Ankle and knee run; the hip is absent. The plant lists links by receiver."""
    pairs = [("knee", "ankle"), ("ankle", "knee"), ("hip", "knee"), ("knee", "hip")]
    running = [{"joint": joint, "answered_tick": tick} for joint in ("ankle", "knee")]
    return {
        "tick": tick,
        "tick_s": 0.001,
        "segments": [],
        "boards": [*running, {"joint": "hip"}],
        "links": [{"from": a, "to": b, "heard": n} for (a, b), n in zip(pairs, heard, strict=True)],
    }


def test_loss_is_ordered_as_in_playback_and_unknown_without_a_board():
    before, now = status(0, [0, 0, 0, 0]), status(8, [8, 6, 0, 0])
    loss = zip(curves_of(now)[-1].names, point_of(now, before)[-4:], strict=True)
    assert list(loss) == [
        ("ankle → knee", 25.0),
        ("knee → ankle", 0.0),
        ("knee → hip", None),
        ("hip → knee", None),
    ]
