"""The poses and scenes for robotics viewers, built tick by tick with `viewers`."""

from collections.abc import Iterator, Sequence

from decmesh.recording.mcap import topics, viewer_biped, viewers
from decmesh.recording.mcap.channels import SupportMessage
from decmesh.recording.mcap.log_time import log_time_ns
from decmesh.recording.mcap.viewers import Body
from plant_server.session.record import TickRecord
from protocol.robot.body_changes import Refit
from protocol.robot.scenario import Scenario
from protocol.wire.frames import TorqueFrame

TopicMessages = Iterator[tuple[str, Body]]
"""Pairs of topic and message."""


class ViewerPublisher:
    """Produces the viewer messages of a recording, from its first tick to its last."""

    def __init__(self, scenario: Scenario) -> None:
        self._tick_s = scenario.run.tick_s
        self._every_ticks = max(1, round(viewers.EVERY_S / self._tick_s))
        self._body = viewers.Skeleton(
            scenario.joints, scenario.link_names, scenario.structure.parents, scenario.spare_links
        )
        self._geometry = scenario.geometry
        self._lengths_m = [board.link.length_m for board in scenario.boards]
        self._last_scene: object = None
        """The board colours, enabling variables and segment lengths of the last scene."""

    def is_due(self, record: TickRecord) -> bool:
        """Return whether a tick has messages, or may change the body."""
        return bool(record.events) or not record.tick % self._every_ticks

    def tick(
        self,
        record: TickRecord,
        answers: Sequence[TorqueFrame],
        support: SupportMessage | None,
    ) -> TopicMessages:
        """Yield the pose of the body at the start of a tick, at 100 Hz.

        `answers` are the decoded torque frames of the tick.
        """
        for event in record.events:
            if isinstance(event, Refit):
                self._lengths_m[event.link] = event.length_m
        if record.tick % self._every_ticks:
            return
        stance = viewers.Stance(
            log_time_ns(record.tick, self._tick_s),
            record.angles_rad,
            record.rates_rad_s,
            record.torques_nm,
            self._lengths_m,
            *_base(record, support),
        )
        boards = [(frame.state, frame.enabled) for frame in answers]
        looks = [(viewers.BOARD_COLOURS[state], enabled) for state, enabled in boards]
        if (looks, self._lengths_m) != self._last_scene:
            self._last_scene = looks, list(self._lengths_m)
            shapes = self._body, self._lengths_m, boards
            geometry = self._geometry
            scene = viewer_biped.scene(geometry, *shapes) if geometry else viewers.scene(*shapes)
            yield topics.SCENE, viewers.timestamped(stance.time_ns, scene)
        if stance.can_be_drawn:
            yield topics.TRANSFORMS, self._transforms(stance, record)
            yield topics.JOINT_STATES, viewers.joint_states(self._body, stance)

    def _transforms(self, stance: viewers.Stance, record: TickRecord) -> Body:
        if self._geometry is None or record.stance is None:
            return viewers.transforms(self._body, stance)
        return viewer_biped.transforms(self._geometry, self._body, stance, record.stance.trunk)


def _base(record: TickRecord, support: SupportMessage | None) -> tuple[float, ...]:
    """Return the pose of the frame that carries the ankle, as `viewers.Stance` takes it."""
    if (foot := record.foot) is not None:
        return foot.tilt_rad, foot.forward_m, foot.up_m
    return (support.tilt_rad, support.translation_m) if support else ()
