"""Tests of the reference workload, on the systems that need no extra packages."""

from pathlib import Path

import pytest

from tests.bench import knobs
from tests.bench.children import ChildFailedError, Children, UnavailableError
from tests.bench.hanging import hanging
from tests.bench.job import JobSetup, neighbour_roles, partners, tick_figures
from tests.bench.systems import SYSTEMS, ZENOH_DEFAULT, ZENOH_TUNED, System, run_job


def test_partners_are_the_neighbours_and_the_plant() -> None:
    assert partners(0, 3) == [1, 2, 3]
    assert [neighbour_roles(role, 3) for role in (1, 2, 3)] == [[2], [1, 3], [2]]
    assert partners(1, 1) == [0]
    for role in range(6):
        assert all(role in partners(other, 5) for other in partners(role, 5))


def test_tick_figures_are_computed_from_timestamps() -> None:
    """With 99 ticks of 100 µs and one of 1 ms, the outlier affects the rate but not the median."""
    stamps_ns = [100_000 * tick for tick in range(100)]
    stamps_ns.append(stamps_ns[-1] + 1_000_000)
    figures = tick_figures(stamps_ns)
    assert figures["ticks_per_s"] == pytest.approx(100 / 0.0109)
    assert figures["p50_us"] == pytest.approx(100.0)
    assert 100.0 < figures["p99_us"] < 1000.0


def test_job_setup_round_trips(tmp_path: Path) -> None:
    setup = JobSetup(tmp_path, 17_700, 3, 10, 20, {"cores": "one"})
    setup.write()
    assert JobSetup.read(tmp_path) == setup


@pytest.mark.slow
@pytest.mark.parametrize(
    "system", [*SYSTEMS[:2], ZENOH_DEFAULT, ZENOH_TUNED], ids=lambda system: system.name
)
def test_system_completes_the_job(system: System) -> None:
    """Every role checks the tick of every frame, so completion shows that none was lost."""
    figures = run_job(system, warm_up=5, ticks=20)
    assert set(figures) == {"ticks_per_s", "p50_us", "p99_us", "cpu_us"}
    assert all(value > 0.0 for value in figures.values())


def test_missing_dependency_is_reported_before_starting() -> None:
    with pytest.raises(UnavailableError, match="no-such-thing is not installed"):
        run_job(System("some", "zeromq", "no-such-thing"), warm_up=1, ticks=1)
    with pytest.raises(UnavailableError, match="no program no-such-thing"):
        run_job(System("some", "mqtt", program="no-such-thing"), warm_up=1, ticks=1)


def test_failed_role_aborts_the_job_with_its_last_line(tmp_path: Path) -> None:
    with Children(tmp_path) as children:
        children.start("sleeper", ["sleep", "100"])
        children.start("speaker", ["sh", "-c", "echo oh dear; exit 3"])
        with pytest.raises(ChildFailedError, match="speaker ended with code 3: oh dear"):
            children.wait(["sleeper", "speaker"], 20.0)
    assert children.processes["sleeper"].poll() is not None


def test_cores_are_assigned_by_layout() -> None:
    def layout(name: str, available: list[int]) -> list[set[int]]:
        return [knobs.cores(name, role, available) for role in range(4)]

    assert layout("one", [2, 5]) == [{2}] * 4
    assert layout("plant-apart", [2, 5]) == [{2}, {5}, {5}, {5}]
    assert layout("plant-apart", [2]) == [{2}] * 4


def test_hanging_chain_delays_cover_the_hops() -> None:
    """As every scenario must: no lumped delay is shorter than the hops to the top."""
    boards = hanging(40).boards
    delays = [board.lumped_delay_ticks for board in boards]
    assert all(delay >= 39 - index for index, delay in enumerate(delays))
