"""The output of `decmesh log --frames`. It is printed while the recording is read."""

from collections.abc import Iterable, Iterator
from itertools import chain

from decmesh.cli.terminal import log, print_json_list, print_lines
from decmesh.failure import FailedError
from decmesh.recording.frame_log import LATE, LoggedFrame, link_frames
from decmesh.recording.source import RecordSource
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import Scenario

STATUS_WIDTH = len("lost (no-receiver)")
DECIMALS_MIN, DECIMALS_MAX = 3, 9


def print_frames(
    source: RecordSource, ticks: range, joint: str | None, *, warm_up: bool, as_json: bool
) -> None:
    """Print the link frames of a range of ticks, from or to a joint. Raises `FailedError`."""
    scenario = source.scenario
    if scenario.realtime is not None:
        line = (
            f"{source.name} is a realtime run, which does not record its link frames; run the"
            " scenario in lockstep, or watch them with a Zenoh subscriber"
        )
        raise FailedError(ExitCode.BAD_INPUT, line)
    shown = (frame for frame in link_frames(source, ticks, joint) if warm_up or frame.tick >= 0)
    frames = _noting_missing_content(shown, scenario)
    if (first := next(frames, None)) is None:
        log(f"{source.name} has no link frames for these joints and times")
    selected = () if first is None else chain([first], frames)
    if as_json:
        print_json_list("frames", selected)
    else:
        print_lines(frame_lines(selected, scenario))


def frame_lines(frames: Iterable[LoggedFrame], scenario: Scenario) -> Iterator[str]:
    """Yield one line per frame, in aligned columns."""
    width, tick_ms = max(map(len, scenario.joints)), 1e3 * scenario.run.tick_s
    tick_decimals = f"{scenario.run.tick_s:.{DECIMALS_MAX}f}".rstrip("0").partition(".")[2]
    decimals = max(len(tick_decimals), DECIMALS_MIN)
    for frame in frames:
        status = frame.status if frame.cause is None else f"{frame.status} ({frame.cause})"
        if frame.status == LATE and frame.late_ticks:
            status += f" by {frame.late_ticks * tick_ms:g} ms"
        yield (
            f"{frame.time_s:{decimals + 4}.{decimals}f} s  {frame.sender:>{width}} ->"
            f" {frame.receiver:{width}}  {status:{STATUS_WIDTH}}  {_content(frame)}"
        )


def _content(frame: LoggedFrame) -> str:
    if frame.user_frames:
        return " ".join(f"{one.identifier:03X}#{one.data_hex.upper()}" for one in frame.user_frames)
    if (vote := frame.vote) is None:
        return "no vote"
    text = "silent" if vote.silent else f"{vote.candidate or '?'} {vote.urgency_rad:.4g} rad"
    if vote.payload:
        text += f", payload {' '.join(map(_number, vote.payload))}"
    return f"epoch {vote.epoch} round {vote.round}: {text}"


def _number(value: float) -> str:
    """Keep all digits of a whole number, which may be a bit mask, as in a quorum election."""
    return f"{value:.16g}" if value.is_integer() else f"{value:.6g}"


def _noting_missing_content(
    frames: Iterator[LoggedFrame], scenario: Scenario
) -> Iterator[LoggedFrame]:
    """Pass the frames on, with a note for each link whose content is unknown."""
    external = {scenario.joints[board] for board in scenario.external}
    noted = set()
    for frame in frames:
        link = frame.sender, frame.receiver
        is_unknown = frame.size_bytes is None and (frame.vote or external.issuperset(link))
        if is_unknown and link not in noted:
            noted.add(link)
            cause = (
                "are external programs, so the content of their frames is not recorded"
                if external.issuperset(link)
                else f"have frames that cannot be regenerated, from tick {frame.tick} on"
            )
            log(
                f"{frame.sender} and {frame.receiver} {cause}; showing the votes that"
                f" {frame.sender} reported to the plant"
            )
        yield frame
