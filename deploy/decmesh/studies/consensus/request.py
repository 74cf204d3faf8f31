"""A measurement as the command or `decmesh.measure_consensus` specifies it, and its cases."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import product
from typing import NamedTuple

from decmesh.studies.consensus import comparison, variants, wireless_cases
from decmesh.studies.consensus.arc_file import GraphFileOptions
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.graph_choice import FAMILIES
from decmesh.studies.consensus.run import grid
from decmesh.studies.consensus.step_choice import unused_scenario_notes
from decmesh.studies.consensus.variants import Variant

EPOCHS, PROTOCOL_EPOCHS = 1000, 100
ROUNDS_MAX = 100_000


class ConsensusRequest(NamedTuple):
    """The options of a measurement. Those that are text have the syntax of the command."""

    boards: Sequence[int]
    graphs: Sequence[str]
    losses: Sequence[float]
    epochs: int | None
    rounds: Sequence[int] | None
    seed: int
    protocol: str | None
    bus: str | None
    delay: str
    frame: str | None
    tick: str
    wireless: bool
    ranges: str
    weakest: float
    noise: float
    files: GraphFileOptions


def cases_of(
    request: ConsensusRequest, *, processes: bool = False, on_cluster: bool = False
) -> list[ConsensusCase]:
    """Return every combination of the options, by network, R and loss. Raises ValueError."""
    is_comparison = request.protocol is not None
    for rounds in request.rounds or ():
        if not 1 <= rounds <= ROUNDS_MAX:
            raise ValueError(f"--rounds {rounds} is out of range; use 1 to {ROUNDS_MAX}")
    chosen = _variants(request.protocol, request.bus, request.delay, request.frame, request.tick)
    if processes:
        _check_ideal(chosen, "--processes")
    if on_cluster:
        _check_local(chosen)
    if request.wireless:
        _check_wireless_options(request.graphs, processes=processes)
        _check_ideal(chosen, "--channel superposition")
        air = wireless_cases.wireless_channel(request.weakest, request.noise)
        ranges = wireless_cases.parse_ranges(request.ranges)
        networks = partial(wireless_cases.wireless_grid, air, ranges)
    else:
        networks = partial(grid, graphs=request.graphs, files=request.files)
    epochs = request.epochs or (PROTOCOL_EPOCHS if is_comparison else EPOCHS)
    by_network: dict[object, list[ConsensusCase]] = {}
    for given in request.rounds or [None]:
        cases = networks(
            boards=request.boards,
            losses=request.losses,
            rounds=given,
            epochs=epochs,
            seed=request.seed,
        )
        for case in comparison.with_variants(cases, chosen, given, beyond_r=not is_comparison):
            by_network.setdefault((case.topology, case.air), []).append(case)
    return [case for cases in by_network.values() for case in cases]


def case_notes(cases: Sequence[ConsensusCase]) -> Iterator[str]:
    """Yield the warnings about cases that may fail even without loss, and about unused keys."""
    wired = [case for case in cases if case.air is None and not case.variant.broadcasts]
    if too_short := [case for case in wired if case.rounds < comparison.needed_rounds(case)]:
        yield (
            f"--rounds {too_short[0].rounds} is too few for the graph diameter, so an election may"
            " fail even without loss; use at least"
            f" {max(map(comparison.needed_rounds, too_short))}"
        )
    if note := comparison.unlisted_neighbours_note(cases):
        yield note
    for firmware in filter(None, dict.fromkeys(case.variant.protocol.firmware for case in cases)):
        yield from unused_scenario_notes(firmware)


def _variants(
    protocol: str | None, bus: str | None, delay: str, frame: str | None, tick: str
) -> list[Variant]:
    """Return all combinations of the options. Raises ValueError."""
    tick_ns = variants.parse_tick_ns(tick)
    delays = variants.parse_delays(delay, tick_ns)
    buses = variants.parse_buses(variants.NO_BUS if bus is None else bus, tick_ns)
    compact = any(buses) if frame is None else frame == "compact"
    protocols = (
        [variants.ProtocolChoice()] if protocol is None else variants.parse_protocols(protocol)
    )
    return [
        Variant(choice, medium, ticks, compact, tick_ns)
        for ticks, medium, choice in product(delays, buses, protocols)
    ]


def _check_ideal(chosen: Sequence[Variant], option: str) -> None:
    """Raise ValueError unless all variants are max-consensus on links without delay or bus."""
    for variant in chosen:
        if options := variant.options:
            raise ValueError(f"{option} cannot be combined with {options[0]}; omit one of them")


def _check_local(chosen: Sequence[Variant]) -> None:
    """Raise ValueError for step firmware, which is built on this machine."""
    for protocol in (variant.protocol for variant in chosen if variant.protocol.firmware):
        raise ValueError(
            f"--scheduler cannot be combined with the step firmware {protocol.label}; omit it"
        )


def _check_wireless_options(graphs: Sequence[str], *, processes: bool) -> None:
    """Raise ValueError if an option is not supported with the wireless channel."""
    if tuple(graphs) not in (FAMILIES, ("line",)):
        raise ValueError(
            f"--graph {','.join(graphs)}: --channel superposition supports only line; use --range"
            " to vary connectivity"
        )
    if processes:
        raise ValueError("--processes cannot be combined with --channel superposition")
