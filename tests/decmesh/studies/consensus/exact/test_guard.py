"""The guard rejects rules for which the exact search is invalid, and accepts ordinary ones."""

import ast
import re
import textwrap
from hashlib import sha256
from itertools import permutations, product
from pathlib import Path

import pytest

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.board_states import BoardStates
from decmesh.studies.consensus.exact.custom_board import RuleRejectedError
from decmesh.studies.consensus.exact.results import Example, LostFrame
from decmesh.studies.consensus.exact.verification import PatternFailedError, verify
from decmesh.studies.consensus.graphs import Topology
from decmesh.studies.consensus.rule_network import ProtocolFailedError
from decmesh.studies.consensus.variants import ProtocolChoice, Variant, parse_protocols
from module_agent.firmware.config import Source
from module_agent.firmware.election.epochs import ReceivedGossip

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[5]
URGENCIES = (0.25, 0.5, 0.75)
RULE = """
import abc, collections, ctypes, dataclasses, enum, functools, itertools, logging, math, os, random
import re, struct, sys, threading, time, types, typing, warnings, weakref
from pathlib import Path
import numpy as np
from decmesh import Candidate, Vote
{top}

class Rule:
    {body}

    def __init__(self, config):
        self.board = config.index
        {init}

    def vote(self, now):
        if now.number == 0:
            {best} = Candidate(now.urgency, self.board)
        {best} = max([{best}, *now.heard])
        {step}
        return Vote({best}, {enabled})
"""
HELPER = "best = None\nTABLE = {'a': [1.0]}\n"
LAST = "{best}.board == self.board"
MISSED = "len(now.heard) == 0 and now.number == 1"


def rule(top="", body="", init="", step="", best="self.best", enabled=LAST):
    """Return the source of max-consensus with the given additions."""
    return RULE.format(
        top=textwrap.dedent(top),
        body=body.replace("\n", "\n    "),
        init=init.replace("\n", "\n        "),
        step=step.replace("\n", "\n        "),
        best=best,
        enabled=enabled.replace("{best}", best),
    )


def remembering(store, load, **parts):
    """Return a rule that enables itself if it has missed round 1, which no vote shows earlier."""
    step = f"if now.number == 1: missed = {MISSED}; {store}"
    return rule(step=step, enabled=f"now.last and bool({load})", **parts)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "helper.py").write_text(HELPER)


def states_of(protocol, boards=2, rounds=3, module="rule"):
    """Take a protocol's name, or the source of a rule, which is not checked in a subprocess."""
    if "\n" in protocol:
        path, name = Path(f"{module}.py").absolute(), f"{module}:Rule"
        path.write_text(protocol)
        digest = sha256(path.read_bytes()).hexdigest()
        source = Source(reference=name, path=str(path), sha256=digest)
        choice = ProtocolChoice(name, name, source=source)
    else:
        (choice,) = parse_protocols(protocol)
    line, variant = Topology("line", boards), Variant(choice)
    return BoardStates(ConsensusCase(line, 0.0, rounds, 1, 1, boards - 1, rounds, None, variant))


def explore(states):
    """Return the votes and y of all final network states."""
    case, senders = states.case, states.wiring.senders
    orders = permutations(URGENCIES[: case.boards])
    layer = {tuple(states.start(order, None)) for order in orders}
    for _ in range(case.rounds):
        following = set()
        for network in sorted(layer):
            choices = []
            for board, state in enumerate(network):
                links = [(states.messages[network[sender]], None) for sender in senders[board]]
                choices.append({states.step(state, inbox) for inbox in product(*links)})
            following.update(product(*choices))
        layer = following
    verify(states, [], URGENCIES[: case.boards])
    return {tuple((states.gossip[s], states.enabled[s]) for s in network) for network in layer}


def brute_force(states):
    """Return the same as `explore` for two boards, with new boards for each pattern."""
    results, rounds = set(), states.case.rounds
    for order, arrivals in product(permutations(URGENCIES[:2]), range(4**rounds)):
        elections = [states.wiring.election(board) for board in range(2)]
        for round_ in range(rounds + 1):
            sent = [election.sent for election in elections]
            for board, election in enumerate(elections):
                arrives = round_ and arrivals >> (2 * round_ - 2 + board) & 1
                inbox = [ReceivedGossip(0, sent[1 - board])] if arrives else []
                election.tick(round_, order[board], inbox, [0])
        results.add(tuple((election.gossip, election.enabled) for election in elections))
    return results


CELL = "def cell():\n    value = None\n    def access(*new):\n        nonlocal value\n"
CELL += "        value = new[0] if new else value\n        return value\n    return access\n"
FILE = "Path(f'state{self.board}')"
REJECTED = {
    "module variable": (rule("best = None", best="globals()['best']"), "changes rule.best,"),
    "new module variable": (rule(best="globals()['best']"), "changes rule.best,"),
    "module dict": (rule("BEST = {}", best="BEST[self.board]"), "changes rule.BEST,"),
    "module array": (rule("N = np.zeros(2)", step="N[0] = now.number"), "changes rule.N,"),
    "module iterator": (rule("N = itertools.count()", step="next(N)"), "rule.N"),
    "module generator": (rule("N = (n for n in range(99))", step="next(N)"), "rule.N (generator)"),
    "module Random": (rule("R = random.Random(1)", step="R.random()"), "changes rule.R,"),
    "helper": (rule("import helper", best="helper.best"), "changes helper.best,"),
    "helper imported late": (
        rule(init="import helper\nhelper.best = helper.best or config.index + 1"),
        "changes helper.best,",
    ),
    "alias of a table": (
        rule("from helper import TABLE", init="self.a = TABLE['a']", step="self.a[0] = 2.0"),
        "TABLE",
    ),
    "rare change": (
        rule("SEEN = []", step="if now.last and not now.complete and now.heard: SEEN.append(1)"),
        "changes rule.SEEN,",
    ),
    "class attribute": (rule(body="best = None", best="Rule.best"), "changes Rule.best,"),
    "new class attribute": (rule(best="type(self).best"), "changes Rule.best,"),
    "class list": (rule(body="log = []", step="self.log.append(1)"), "changes Rule.log,"),
    "closure": (rule(CELL + "keep = cell()", step="keep(1)"), "keep (closure variable value)"),
    "function attribute": (rule("def f(): pass", best="f.best"), "changes rule.f.best,"),
    "default": (rule("def f(d={}): return d", best="f()[0]"), "rule.f (default argument)"),
    "global random": (rule(step="random.random()"), "global generator of random;"),
    "imported random": (rule("from random import choice", step="choice('ab')"), "of random;"),
    "seeded global random": (rule(init="random.seed(7)", step="random.random()"), "of random;"),
    "global numpy": (rule(step="np.random.rand()"), "global generator of numpy.random;"),
    "unseeded Random": (rule(init="self.rng = random.Random()"), "self.rng differs"),
    "unseeded numpy": (rule(init="self.rng = np.random.default_rng()"), "self.rng differs"),
    "SystemRandom": (rule(init="self.rng = random.SystemRandom()"), "self.rng (SystemRandom)"),
    "random constant": (rule("X = os.urandom(8)", step="X"), "rule.X has another value"),
    "stored clock": (rule(init="self.began = time.perf_counter_ns()"), "self.began differs"),
    "clock": (rule(enabled="random.Random(time.time_ns()).random() < 0.5"), "its vote"),
    "uninitialised array": (
        rule(init="self.x = np.empty(2); self.x[0] = id(self)"),
        "; replace np.empty with np.zeros",
    ),
    "id": (rule(init="self.key = id(self)"), "self.key differs"),
    "generator": (rule(init="self.n = (n for n in range(9))"), "self.n (generator)"),
    "open file": (rule(init="self.file = sys.modules['io'].FileIO(0, closefd=False)"), "self.file"),
    "C library": (rule("C = ctypes.CDLL(None)", step="C.rand()"), "rule.C (CDLL)"),
    "C function": (rule(init="self.f = ctypes.CDLL(None).rand"), "self.f (_FuncPtr)"),
    "C state": (rule(enabled="ctypes.CDLL(None).rand() % 2 == 0"), "its vote"),
    "file": (remembering(f"{FILE}.write_text('x' * missed)", f"{FILE}.read_text()"), "its vote"),
    "library variable": (remembering("re.purge.missed = missed", "re.purge.missed"), "its vote"),
    "adapter subclass": (
        "from module_agent.custom.program import Program\nclass Rule(Program): pass\n",
        "program:Program keeps its state in another process",
    ),
    "adapter": ("program:Program/command=cat", "program:Program keeps its state in another"),
}


@pytest.mark.parametrize("name", REJECTED)
def test_a_rule_with_outside_state_is_rejected_in_one_line(name):
    source, expected = REJECTED[name]
    with pytest.raises(RuleRejectedError, match=re.escape(expected)) as error:
        explore(states_of(source))
    assert re.fullmatch(r"--exact cannot verify \S+: .+; .+", str(error.value))


DATA = "@dataclasses.dataclass({})\nclass Data:\n    x: bool = False\n"
HIDDEN = {
    "attribute": remembering("self.x = missed", "self.x"),
    "array": remembering("self.x[1] = missed", "self.x[1]", init="self.x = np.zeros(3)"),
    "counter": remembering("self.x = itertools.count(int(missed))", "next(self.x)"),
    "array view": remembering(
        "self.view = self.x[int(missed):][:1]",
        "self.x.__setitem__(1, 1) or self.view[0]",
        init="self.x = np.zeros(2)",
    ),
    "dataclass": remembering("self.d = Data(missed)", "self.d.x", top=DATA.format("")),
    "frozen dataclass": remembering(
        "self.d = Data(missed)", "self.d.x", top=DATA.format("frozen=True, slots=True")
    ),
    "slots": remembering("self.x = missed", "self.x", body="__slots__ = 'board', 'best', 'x', 'y'"),
    "getstate": remembering("self.x = missed", "self.x", body="def __getstate__(self): return 1"),
    "deque": remembering("self.q.append(missed)", "self.q[0]", init="self.q = collections.deque()"),
    "defaultdict": remembering(
        "self.d[0] += missed", "self.d[0]", init="self.d = collections.defaultdict(lambda: 0)"
    ),
    "flags": remembering(
        "self.m = M.A | M.B if missed else ~M.A", "M.A in self.m", top="M = enum.Flag('M', 'A B C')"
    ),
    "sentinels": remembering(
        "self.m = A if missed else B", "self.m is A", top="A, B = object(), object()"
    ),
    "NaN": remembering("self.x = float('nan') if missed else 0.0", "self.x != self.x"),
    "signed zero": remembering("self.x = -0.0 if missed else 0.0", "str(self.x) == '-0.0'"),
    "int or bool": remembering("self.x = True if missed else 1", "self.x is True"),
    "shared list": remembering(
        "self.a = []; self.b = self.a if missed else []", "self.a is self.b"
    ),
    "own Random": remembering(
        "missed and self.r.random()", "self.r.random() < 0.5", init="self.r = random.Random(1)"
    ),
    "own numpy generator": remembering(
        "missed and self.r.random()",
        "self.r.random() < 0.7",
        init="self.r = np.random.default_rng(1)",
    ),
    "iterator": remembering(
        "missed and next(self.i)", "next(self.i)", init="self.i = iter([0, 1])"
    ),
    "lambda": remembering("self.f = lambda: missed", "self.f()"),
    "lambda of self": remembering("self.x = missed", "self.f()", init="self.f = lambda: self.x"),
    "two lambdas": remembering("self.f = (lambda: 1) if missed else (lambda: 0)", "self.f()"),
    "own closure": remembering("self.c(missed)", "self.c()", top=CELL, init="self.c = cell()"),
    "bound method": remembering(
        "self.f = self.yes if missed else self.no",
        "self.f()",
        body="def yes(self): return 1\ndef no(self): return 0",
    ),
    "bound built-in": remembering("self.f = [missed].pop", "self.f()"),
    "cycle": remembering(
        "self.n = types.SimpleNamespace(owner=self, x=missed)", "self.n.owner.n.x"
    ),
    "set of objects": remembering(
        "self.s = {Node(self, n) for n in range(4 + missed)}",
        "len(self.s) == 5",
        top="class Node:\n    def __init__(self, owner, n): self.owner, self.n = owner, n",
    ),
    "cached dict": remembering(
        "box()[0] = missed", "box()[0]", top="@functools.cache\ndef box(): return {}"
    ),
    "cached method": remembering(
        "self.x = missed; self.f(); self.x = 0",
        "self.f()",
        body="@functools.lru_cache(maxsize=8)\ndef f(self): return self.x",
    ),
    "complete": rule(enabled="now.complete"),
}


@pytest.mark.parametrize("name", HIDDEN)
def test_state_that_no_vote_shows_is_kept_apart(name):
    """The earlier votes are the same with and without a loss, so only the snapshot differs."""
    states = states_of(HIDDEN[name], rounds=2)
    results = explore(states)
    assert results == brute_force(states)
    assert {enabled for network in results for _, enabled in network} == {False, True}


ORDINARY = {
    "lazy import": rule(top="lazy import colorsys", step="colorsys.rgb_to_hsv(0, 0, 0)"),
    "logger": rule(
        "LOG = logging.getLogger('rule')",
        init="self.log = logging.LoggerAdapter(LOG, {})",
        step="LOG.debug('a'); self.log.info('b')",
    ),
    "print": rule("from sys import stderr", step="print(now); print(1, file=stderr)"),
    "warning": rule(
        step="with warnings.catch_warnings(record=True, action='always'): warnings.warn('a')"
    ),
    "constants": rule(
        """
        from fractions import Fraction
        from helper import TABLE
        from numpy import sqrt, mean
        T = typing.TypeVar("T")
        C = [np.eye(3), math.nan, re.compile("a"), struct.Struct("f"), Path("a"), Fraction(1, 3)]
        D = types.MappingProxyType({1: {2}}), threading.Lock(), int | None, range(3), list[T]
        """,
        step="C[0] @ C[0], D, T, TABLE, sqrt(2), mean([1]), C[2].match('a')",
    ),
    "classes": rule(
        """
        class Base(abc.ABC, typing.Generic[typing.AnyStr]):
            @property
            def a(self): return 1
            @functools.cached_property
            def b(self): return 2
            @classmethod
            def c(cls): return 3
        class Part(Base): pass
        class Pair(typing.NamedTuple):
            a: int
        class Mode(enum.IntEnum):
            A = 1
        """,
        init="self.p = Part(), Pair(1), {Mode.A}, collections.namedtuple('N', 'a')(1), config",
        step="self.p[0].b, isinstance(1, Base)",
    ),
    "pure caches": rule(
        """
        @functools.lru_cache
        def larger(a, b): return max(a, b)
        @functools.cache
        def table(n): return np.arange(n)
        @functools.singledispatch
        def same(x): return x
        """,
        step="[larger(self.best, other) for other in now.heard], table(3), same(1)",
    ),
    "references": rule(init="self.r = weakref.ref(self), functools.partial(self.vote), {}.keys()"),
    "late imports": rule(step="import helper, colorsys; helper.TABLE"),
    "constant file": rule(init="self.text = Path('helper.py').read_text()"),
    "unrelated objects": rule("C = ctypes.CDLL(None)\nBEGAN = time.time()\nG = (n for n in [1])"),
    "newer language": rule(
        """
        lazy import absent
        type Pair[T] = tuple[T, Undefined]
        OFF, GAINS, TEXT = sentinel("OFF"), frozendict(k=1), t"{1}"
        count: Undefined = 0
        class Box[T: Undefined]:
            item: Undefined
        """,
        step="Pair[int], OFF, GAINS['k'], TEXT, count, Box()",
    ),
}


@pytest.mark.parametrize("name", ORDINARY)
def test_an_ordinary_rule_is_accepted_and_its_states_are_merged(name):
    states, plain = states_of(ORDINARY[name]), states_of("max-consensus")
    assert explore(states) == explore(plain)
    assert len(states) <= 2 * len(plain)  # `Round.complete` can double them.


def definitions(source):
    """Remove the statements after the last class, which may start a run."""
    ends = [node.end_lineno for node in ast.parse(source).body if isinstance(node, ast.ClassDef)]
    return "\n".join(source.splitlines()[: ends[-1]])


def shipped_rules():
    pages = (ROOT / "deploy/docs").rglob("*.md")
    sources = [
        *(
            block
            for page in pages
            for block in re.findall(r"(?s)```python\n(.*?)```", page.read_text())
        ),
        (ROOT / "deploy/examples/custom_election.py").read_text(),
        (ROOT / "deploy/decmesh/scenarios/hysteresis.py").read_text(),
    ]
    named = {source: re.findall(r"(?m)^class (\w+)", source) for source in sources}
    return [
        pytest.param(f"{definitions(source)}\nRule = {names[-1]}\n", id=names[-1])
        for source, names in named.items()
        if names and "def vote(" in source
    ]


@pytest.mark.parametrize(
    "protocol", ["max-consensus", "event-triggered", "quorum", *shipped_rules()]
)
def test_the_shipped_rules_give_the_results_of_brute_force(protocol):
    states = states_of(protocol, rounds=2)
    assert explore(states) == brute_force(states)


def test_a_rule_whose_file_has_the_name_of_a_library_is_watched():
    with pytest.raises(RuleRejectedError, match=r"changes queue\.BEST"):
        explore(states_of(rule("BEST = {}", best="BEST[0]"), module="queue"))


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        (rule(step="1 / (len(now.heard) or now.number != 2)"), "round 2: ZeroDivisionError"),
        (rule(enabled="now.complete or None"), "round 1: ValueError: invalid vote"),
        (rule(init="1 / config.index"), "round 0: ZeroDivisionError"),
    ],
    ids=["exception", "invalid vote", "constructor"],
)
def test_a_failure_is_reported_as_in_sampling(source, expected):
    with pytest.raises(
        ProtocolFailedError, match=f"^rule:Rule failed on board ., epoch 0, {expected}"
    ):
        explore(states_of(source))


def test_a_failure_in_a_replayed_pattern_has_that_pattern():
    states = states_of(rule(step="1 / (len(now.heard) or now.number != 2)"))
    with pytest.raises(PatternFailedError) as error:
        verify(states, [Example((0.1, 0.2), (LostFrame(2, 0, 1), LostFrame(3, 1, 0)))], (0.1, 0.2))
    assert error.value.pattern == Example((0.1, 0.2), (LostFrame(2, 0, 1),))
    assert str(error.value).endswith(
        "; pattern: urgencies 0.1, 0.2; round 2: board 0 → board 1 lost"
    )


def test_the_replay_finds_state_that_boards_share_through_a_library():
    """Each board alone is deterministic, so only the whole network shows the difference."""
    source = rule(
        step="if not now.number: re.escape.last = self.board",
        enabled="re.escape.last == self.board",
    )
    with pytest.raises(RuleRejectedError, match="between the search and a replay on new boards"):
        explore(states_of(source))
