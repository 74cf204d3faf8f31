"""A failure that only the follow-up shows fails the run."""

import decmesh


def test_a_fall_in_the_follow_up_fails_the_run():
    unplug = {"at_s": 0.18, "do": "unplug", "joint": "knee"}
    result = decmesh.run("paper", set={"run.duration_s": 0.2, "event": [unplug]}, follow_up=True)
    assert not result.measures["fell"]
    assert result.status == "fail"
