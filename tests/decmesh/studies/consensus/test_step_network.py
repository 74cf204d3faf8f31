"""A step board's election in `measure consensus`."""

# ruff: noqa: F811 - the tests take an imported fixture

import pytest

from decmesh.studies.consensus import run
from decmesh.studies.consensus.comparison import unlisted_neighbours_note, with_variants
from decmesh.studies.consensus.network import run_batch, split_into_batches
from decmesh.studies.consensus.variants import Variant, parse_buses, parse_protocols
from module_agent.firmware.election.elector import urgency
from tests.module_agent.step.projects import needs_compiler, project  # noqa: F401

pytestmark = [needs_compiler, pytest.mark.slow]
EPOCHS, SEED = 12, 3
DECISION = "out->enabled = own.best.board == config->board;"
REPORT = "out->leader = own.best.board;"


def cases_of(protocols, graph="line", boards=4, loss=0.0, rounds=None, bus="none", delay=0):
    variants = [Variant(p, parse_buses(bus)[0], delay) for p in parse_protocols(str(protocols))]
    networks = run.grid(
        boards=[boards], graphs=[graph], losses=[loss], rounds=rounds, epochs=EPOCHS, seed=SEED
    )
    return with_variants(networks, variants, rounds, beyond_r=False)


def measure(*args, **options):
    cases = cases_of(*args, **options)
    results = [run_batch(batch) for batch in split_into_batches(cases)]
    return list(run.rows(cases, results)), results


def edit(file, old, new):
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


@pytest.mark.parametrize(
    ("graph", "loss", "delay"),
    [("line", 0.3, 0), ("ring", 0.4, 1), ("tree", 0.2, 2), ("random", 0.5, 0)],
)
def test_the_template_has_the_elections_of_max_consensus(project, graph, loss, delay):
    rows, (step, built_in) = measure(f"{project},max-consensus", graph, 7, loss, delay=delay)
    assert [epoch[:3] for epoch in step.epochs] == [epoch[:3] for epoch in built_in.epochs]
    assert rows[0].latency_ms == rows[1].latency_ms
    assert rows[0].messages_per_election == rows[1].messages_per_election
    assert rows[0].bytes_per_election == 32 * rows[0].messages_per_election
    assert rows[0].wrong_winner == rows[1].wrong_winner == 0


def test_a_fixed_leader_is_wrong_unless_it_happens_to_be_the_most_urgent(project):
    edit(project / "board.c", DECISION, "out->enabled = config->board == 2;")
    edit(project / "board.c", REPORT, "out->leader = 2, out->urgency = 0;")
    (row,), _ = measure(project / "board.c")
    lucky = sum(max(range(4), key=lambda b: urgency(SEED, b, n)) == 2 for n in range(EPOCHS))
    assert 0 < lucky < EPOCHS
    assert (row.enabled_1, row.wrong_winner, row.agreed_epochs) == (EPOCHS, EPOCHS - lucky, lucky)
    assert row.latency_ms.p50 == row.rounds


def test_firmware_without_an_election_never_agrees(project):
    edit(project / "board.c", DECISION, ";")
    edit(project / "board.c", REPORT, "")
    (row,), _ = measure(project)
    assert (row.agreed_epochs, row.enabled_2_or_more, row.latency_ms.p50) == (0, EPOCHS, None)


@pytest.mark.parametrize("epoch", [0, 5])
def test_a_crash_fails_all_remaining_elections(project, epoch):
    crash = 'if (epoch == decmesh_param(config, "at", -9) && round == 1) __builtin_trap();'
    edit(project / "board.c", REPORT, REPORT + crash)
    (row,), (result,) = measure(f"{project}/at={epoch}")
    assert f"board 0, epoch {epoch}, round 1: the library crashed" in result.failure
    assert (row.epochs, row.agreed_epochs) == (EPOCHS, epoch)
    assert row.faulted_epochs == row.enabled_0 == EPOCHS - epoch
    assert row.messages_per_election == (18 if epoch else None)


def test_colliding_identifiers_fail_all_elections_on_a_bus(project):
    edit(project / "board.c", "FIRST_ID + config->board", "FIRST_ID")
    (row,), (result,) = measure(project, bus="can-fd")
    assert "board 0 and board 1 sent the identifier 0x100" in result.failure
    assert (row.faulted_epochs, row.agreed_epochs) == (EPOCHS, 0)


def test_a_broadcast_agrees_in_one_round_and_counts_once(project):
    edit(project / "robot.toml", "[bus]\n", "[bus]\nbroadcast = true\n")
    (row,), _ = measure(project / "robot.toml")
    assert (row.agreement_rounds.max, row.messages_per_election) == (1, 4 * row.rounds)
    with pytest.raises(ValueError, match="use --graph line,tree"):
        cases_of(project, "ring")


@pytest.mark.parametrize(
    ("protocol", "options", "text"),
    [
        ("{}/none.c", {}, "no such file"),
        ("{}", {"bus": "uart"}, "--bus uart cannot carry"),
        ("{}", {"bus": "can-fd/every_ticks=2"}, "every_ticks"),
        ("{}", {"boards": 201}, "at most 200 boards"),
        ("quorum", {"bus": "can-fd/broadcast=true"}, "only step boards broadcast"),
    ],
)
def test_impossible_combinations_are_rejected(project, protocol, options, text):
    with pytest.raises(ValueError, match=text):
        cases_of(protocol.format(project), **options)


def test_a_note_names_a_board_with_more_neighbours_than_its_configuration_lists(project):
    assert unlisted_neighbours_note(cases_of(project, "tree", 50)) is None
    assert "lists only a parent" in unlisted_neighbours_note(cases_of(project, "random", 50))
