"""Links with the same commands share the analysis of their history, and no others do."""

from decmesh.metrics.injected.intervals import NEVER
from decmesh.metrics.injected.link_history import LinkHistory
from decmesh.scenario.load import load
from protocol.robot.events import PERFECT, LinkChange


def test_states_follow_each_command_and_link() -> None:
    history = LinkHistory(load("paper"))
    lossy, worse = PERFECT._replace(loss=0.25), PERFECT._replace(loss=0.5)
    history.apply(10, LinkChange((), {"loss": 0.25}))
    shared = [(0, 10, PERFECT), (10, NEVER, lossy)]
    assert [*history.states((0, 1))] == [*history.states((1, 2))] == shared
    history.apply(20, LinkChange(((0, 1),), {"loss": 0.5}))
    own = [(0, 10, PERFECT), (10, 20, lossy), (20, NEVER, worse)]
    assert [*history.states((0, 1))] == own
    assert [*history.states((1, 2))] == shared
    alike = history.representatives()
    assert alike[0, 1] != alike[1, 2] == alike[2, 1]
    assert [history.requests.requested(pair, 20) for pair in ((0, 1), (1, 2))] == [worse, lossy]
