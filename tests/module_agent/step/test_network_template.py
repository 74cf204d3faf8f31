"""The template `network`: classical CAN with a DBC file, and forwarding on a ring."""

from collections import Counter
from contextlib import redirect_stdout
from importlib.metadata import entry_points
from io import StringIO

import can
import cantools
import numpy as np
import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.metrics.network.bus import bus_summary
from decmesh.recording.epochs import epochs
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from tests.commands import ONLY_TICKS
from tests.decmesh.emulation import needs_emulator, needs_mujoco
from tests.module_agent.step.projects import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

LEGS = [1, pytest.param(2, marks=needs_mujoco)]
FILES = "robot.toml", "ring.toml"
CAN_RING = 'network.spare_links=["ankle-hip"]'


def cli(*arguments):
    result = CliRunner().invoke(app, list(map(str, arguments)))
    assert result.exit_code == 0, (result.output, result.exception)
    return result


def written(folder, *options):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", "")  # No ELF file is needed.
        cli("firmware", folder, "--template=network", *options)
    return folder


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    return {legs: written(tmp_path_factory.mktemp("net"), "--legs", legs) for legs in (1, 2)}


def shared_build(folder, built):
    """Return the setting that replaces a folder's sources by their copies, which are built once."""
    for file in folder.glob("*.[ch]"):
        assert file.read_bytes() == (built / file.name).read_bytes()
    return f"board.*.source={[str(built / name) for name in ('board.c', 'frames.c')]}"


def cut(link):
    return f'event=[{{at_s=0.03, do="cut", link="{link}"}}]'


def deviation_deg(run, other):
    return np.degrees(np.abs(run.angles_rad - other.angles_rad).max())


@pytest.mark.parametrize("legs", LEGS)
@pytest.mark.usefixtures("_in_empty_folder")
def test_it_passes_on_classical_can(folders, legs, tmp_path):
    scenario = load(str(folders[legs] / "robot.toml"))
    assert (scenario.bus.kind, scenario.bus.bit_rate) == ("can", 1_000_000)
    assert scenario.bus.scope == ("robot", "limb")[legs - 1]
    options = "--set=run.duration_s=1", "--workers=1", "--out", tmp_path
    cli("test", folders[legs] / "robot.toml", *options)


@pytest.mark.parametrize("legs", LEGS)
def test_the_dbc_file_decodes_the_log_to_the_recorded_motion(folders, legs, tmp_path):
    robot, settings = folders[legs] / "robot.toml", [f"--set={CAN_RING}", "--duration=0.25"]
    if legs == 2:
        push = 'at_s=0.0, do="push", segment="trunk", force_n=20, direction_deg=90, duration_s=0.1'
        settings.append(f"--set=event=[{{{push}}}]")
    cli("run", robot, "--twin", *ONLY_TICKS, *settings, "--out", tmp_path / "run")
    cli("export", tmp_path / "run", "--to=candump", "--out", tmp_path / "can")
    run = collect(RecordSource(tmp_path / "run" / "run.mcap")).trajectory
    database, seen = cantools.database.load_file(folders[legs] / "board.dbc"), Counter()
    with can.LogReader(tmp_path / "can" / "bus.log") as reader:
        for frame in reader:
            message = database.get_message_by_frame_id(frame.arbitration_id)
            assert (frame.is_fd, message.is_fd) == (False, False)
            assert len(frame.data) == message.length <= 8
            seen[message.name] += 1
            values = message.decode(frame.data)
            if values["tick"] < run.ticks:  # The others are copies from the warm-up.
                assert_recorded(run, frame.arbitration_id >> 4 & 0xF, values)
    assert set(seen) == {message.name for message in database.messages}


def assert_recorded(run, origin, values):
    """The sensors are ideal, so a value is within a step of its fixed-point signal."""
    tick, leg = values["tick"], slice(origin // 3 * 3, origin)
    if "candidate" in values:
        assert values["candidate"] == run.candidate[tick, origin]
        assert values["urgency"] == pytest.approx(run.urgency[tick, origin], abs=1e-6)
    elif "below_rad" in values and origin % 3 == 2 and not run.scenario.has_two_legs:
        assert values["below_rad"] == pytest.approx(run.angles_rad[tick, leg].sum(), abs=1e-4)
        assert values["below_rad_s"] == pytest.approx(run.rates_rad_s[tick, leg].sum(), abs=2e-3)
        trunk_rad, trunk_rad_s = run.angles_rad[tick].sum(), run.rates_rad_s[tick].sum()
        assert values["sway_rad"] == pytest.approx(np.sin(trunk_rad), abs=1e-4)
        assert values["sway_rad_s"] == pytest.approx(np.cos(trunk_rad) * trunk_rad_s, abs=2e-3)
    elif "roll_rad" in values:
        w, x, y, z = run.stance[tick, 3:7]
        assert values["roll_rad"] == pytest.approx(2 * (w * x + y * z), rel=0.03, abs=2e-5)


@pytest.mark.parametrize(
    ("legs", "file", "settings"),
    [
        (1, "ring.toml", []),
        (1, "robot.toml", [CAN_RING]),
        pytest.param(2, "ring.toml", [], marks=needs_mujoco),
    ],
)
def test_no_cut_of_a_ring_changes_the_motion(folders, legs, file, settings):
    def run(*further):
        return simulated(load(str(folders[legs] / file), ["run.duration_s=1", *settings, *further]))

    intact, side = run(), "left_" * (legs == 2)
    for ends in ("{0}ankle-{0}knee", "{0}knee-{0}hip", "{0}ankle-{0}hip"):
        broken = run(cut(ends.format(side)))
        assert deviation_deg(broken, intact) == 0.0, ends
        assert np.array_equal(broken.enabled, intact.enabled)
        assert not bus_summary(broken).dropped
    if legs == 1:
        assert deviation_deg(run(cut("knee-hip"), "board.*.params.forward=0"), intact) > 1.0


def test_a_longer_chain_gets_its_own_ring_and_dbc_file(tmp_path):
    link = "link = {{ name = 'part{0}', mass_kg = 2.0, length_m = 0.2, com_m = 0.1 }}"
    board = f"[[board]]\njoint = 'joint{{0}}'\ncontrols = 'joint-angle'\n{link}\n"
    boards = "".join(map(board.format, range(5)))
    (tmp_path / "tall.toml").write_text(f"election.rounds = 4\n{boards}imu = true\n")
    folder = written(tmp_path / "board", "--scenario", tmp_path / "tall.toml")
    on_can, ring = (load(str(folder / file), ["run.duration_s=0.3"]) for file in FILES)
    assert ring.spare_links == ((0, len(ring.joints) - 1),)
    nodes = cantools.database.load_file(folder / "board.dbc").nodes
    assert [node.name for node in nodes] == ring.joints
    for run in map(simulated, (on_can, ring)):
        assert not bus_summary(run).dropped
        assert (epochs(run).enabled_boards == 1).all()


def test_a_chain_gets_a_line_per_cable_only_if_one_line_drops_frames(folders, tmp_path):
    def drops(modules, *settings):
        folder = tmp_path / f"{modules}/board"
        settings = "run.duration_s=0.04", shared_build(folder, folders[1]), *settings
        robot = load(str(folder / "robot.toml"), settings)
        return robot.bus.scope, bus_summary(simulated(robot)).dropped > 0

    for modules in (5, 6):
        (tmp_path / str(modules)).mkdir()
        on_bus(tmp_path / str(modules), f"body.modules = {modules}", base="chain")
    assert drops(5) == ("robot", False)
    assert drops(6) == ("cable", False)
    assert drops(6, "bus.per=robot") == ("robot", True)


@needs_emulator
def test_chips_compute_the_same_motion_as_libraries(folders):
    host, chips = (
        simulated(load(str(folders[1] / "ring.toml"), ["run.duration_s=0.05", *core]))
        for core in ([], ["board.*.mcu.core=cortex-m4f"])
    )
    assert np.array_equal(host.angles_rad, chips.angles_rad)


def on_bus(folder, bus, base="paper"):
    (folder / "mine.toml").write_text(f'extends = "{base}"\n{bus}\n')
    return written(folder / "board", "--scenario", folder / "mine.toml")


def assert_decoded(robot, dbc, out, *settings):
    """Every frame has the format of its message, and `cantools decode` finds the boards' frames."""
    cli("run", robot, "--twin", "--duration=0.11", *ONLY_TICKS, *settings, "--out", out / "run")
    cli("export", out / "run", "--to=candump", "--out", out / "can")
    database, log = cantools.database.load_file(dbc, strict=True), out / "can" / "bus.log"
    names = []
    with can.LogReader(log) as reader:
        for frame in reader:
            message = database.get_message_by_frame_id(frame.arbitration_id, frame.is_extended_id)
            assert (frame.is_fd, frame.is_extended_id) == (message.is_fd, message.is_extended_frame)
            message.decode(frame.data, allow_excess=False)
            names.append(message.name)
    assert {"ankle_vote", "hip_posture"} <= {name.removeprefix("left_") for name in names}
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(StringIO()) as printed:
        patch.setattr("sys.argv", ["cantools", "decode", "--single-line", str(dbc)])
        patch.setattr("sys.stdin", StringIO(log.read_text()))
        entry_points(group="console_scripts")["cantools"].load()()
    for line, name in zip(printed.getvalue().splitlines(), names, strict=True):
        assert f":: {name}(" in line or name == "background"
    return names


@pytest.mark.parametrize("extended", ["false", "true"])
@pytest.mark.parametrize("kind", ["can", "can-fd"])
def test_the_dbc_file_matches_the_bus_of_its_robot(folders, kind, extended, tmp_path):
    bus = f'bus = {{ kind = "{kind}", extended_ids = {extended}, background_load = 0.1 }}'
    folder = on_bus(tmp_path, bus)
    source = f"--set={shared_build(folder, folders[1])}"
    names = assert_decoded(folder / "robot.toml", folder / "board.dbc", tmp_path, source)
    assert "background" in names


@needs_mujoco
def test_the_dbc_file_matches_29_bits_on_two_legs(folders, tmp_path):
    bus = 'bus = { kind = "can-fd", extended_ids = true }'
    folder = on_bus(tmp_path, bus, base=folders[2] / "robot.toml")
    assert_decoded(folder / "robot.toml", folder / "board.dbc", tmp_path)
    assert simulated(load(str(folder / "ring.toml"), ["run.duration_s=0.01"])).ticks == 10


@pytest.mark.parametrize("keys", ["extended_ids = true", "data_bit_rate = 2e6, broadcast = true"])
def test_the_settings_of_can_change_neither_the_motion_nor_the_ring(folders, keys, tmp_path):
    folder = on_bus(tmp_path, f'bus = {{ kind = "can-fd", {keys} }}', folders[1] / "robot.toml")
    settings = "run.duration_s=0.3", shared_build(folder, folders[1])
    for file in FILES:
        own, default = (
            simulated(load(str(path / file), settings)) for path in (folder, folders[1])
        )
        assert deviation_deg(own, default) == 0.0


@needs_emulator
def test_a_changed_bus_gets_another_dbc_file(tmp_path):
    folder = written(tmp_path / "board")
    own, fitted = folder / "board.dbc", folder / "build" / "board.dbc"
    own.write_bytes(edited := own.read_bytes().replace(b"urgency", b"priority"))

    def build(*settings):
        return cli("firmware", folder, "--core=cortex-m4f", *settings).output

    assert "dbc" not in build()
    assert not fitted.exists()
    extended, base = "--set=bus.extended_ids=true", "--set=board.*.params.id_base=1048576"
    assert "id_base = 0x100000" in build(extended)
    assert "11 bits" in build(base)
    settings = extended, base, "--set=bus.kind=can-fd"
    assert "id_base" not in build(*settings)
    assert_decoded(folder / "robot.toml", fitted, tmp_path, *settings)
    assert own.read_bytes() == edited
