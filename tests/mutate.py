"""Plant a seeded random sample of small bugs, and count how many the quick tests catch.

Run it in the root of a built checkout, on Linux, with that checkout's Python:

    python -m tests.mutate --seed 1 --count 30                # 30 mutants in each area
    python -m tests.mutate --seed 1 plant_server/session      # one area, or one of its files
    python -m tests.mutate --only ID,ID --tests tests/x.py    # check new tests against survivors

1. One run of the quick tests records which statements each test reaches. It is stored in
   `build/mutate`, and repeated after an edit of the areas. Later tests are added to it.
2. Each mutant runs in a fork, against the tests that reach its statement, nearest first, until
   one fails or `--seconds` are used. A failure counts only if the test passes without the mutant.
3. The remaining mutants are planted together, and run against every test file that reaches any of
   them. A failing test is repeated with each mutant alone. Whole files run, because a shared
   fixture or cache hides from step 1 what its later users reach.

No source file changes, so the digest of `checked_sources` catches nothing. Child processes get
the mutant through `sitecustomize`. Only function bodies are mutated, without text and assertions.
"""

import argparse
import ast
import copy
import gc
import json
import marshal
import math
import mmap
import os
import random
import resource
import select
import shutil
import signal
import sys
import tempfile
import time
import zlib
from collections import Counter, defaultdict
from contextlib import closing, suppress
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from itertools import takewhile, zip_longest
from pathlib import Path
from types import CodeType, FunctionType

import pytest
from _pytest.runner import runtestprotocol

AREAS = (
    "module_agent/firmware/board.py",
    "module_agent/firmware/election",
    "module_agent/firmware/links",
    "module_agent/firmware/control",
    "plant_server/session",
    "deploy/decmesh/verdict/records",
    "deploy/decmesh/verdict/rules",
    "deploy/decmesh/verdict/repeats",
    "deploy/decmesh/metrics/network",
)
BATCH = 500
"""The tests between two lines of progress."""
STORE = Path("build/mutate").resolve()
SITECUSTOMIZE = """
import builtins, marshal, mmap, os
from importlib.machinery import SourceFileLoader

def get_code(self, name, original=SourceFileLoader.get_code):
    compiled = os.path.join(FOLDER, os.path.abspath(self.path).replace("/", "%")[-200:])
    if not os.path.exists(compiled):
        return original(self, name)
    with open(compiled, "rb") as file:
        return marshal.load(file)

SourceFileLoader.get_code = get_code
with open(os.path.join(FOLDER, "hits"), "r+b") as file:
    builtins.__hits__ = mmap.mmap(file.fileno(), 0)
"""
PAIRS = (
    (ast.Lt, ast.LtE), (ast.Gt, ast.GtE), (ast.Eq, ast.NotEq), (ast.Is, ast.IsNot),
    (ast.In, ast.NotIn), (ast.Add, ast.Sub), (ast.Mult, ast.Div), (ast.BitAnd, ast.BitOr),
    ("min", "max"), ("any", "all"), ("minimum", "maximum"),
)  # fmt: skip
SWAP = {**dict(PAIRS), **{b: a for a, b in PAIRS}, ast.FloorDiv: ast.Mult, ast.Mod: ast.FloorDiv}


# Mutants


@dataclass(frozen=True)
class Mutant:
    file: str
    statement: int
    """The first line of the statement that contains it."""
    line: int
    node: int
    variant: int
    text: str
    is_trivial: bool
    """Whether it deletes an attribute from a constructor, which any use would notice."""

    @property
    def id(self):
        return f"{self.file}:{self.line}:{self.node}.{self.variant}"


def changed(node, **fields):
    vars(node := copy.copy(node)).update(fields)
    return node


def variants(node):  # noqa: C901, PLR0912 - a flat table of mutations
    """Yield the replacements of a node. Removed code stays as dead code, so closures still fit."""

    def constant(value, dead):
        return ast.IfExp(ast.Constant(True), ast.Constant(value), dead)

    match node:
        case ast.Compare(ops=ops):
            for i, op in enumerate(ops):
                yield changed(node, ops=[*ops[:i], SWAP[type(op)](), *ops[i + 1 :]]), None
        case ast.BoolOp(values=values):
            for i, value in enumerate(values):
                rest = [*values[:i], *values[i + 1 :]]
                kept = changed(node, values=rest) if rest[1:] else rest[0]
                yield ast.IfExp(ast.Constant(True), kept, value), f"drop `{ast.unparse(value)}`"
        case ast.BinOp(op=op) | ast.AugAssign(op=op) if type(op) in SWAP:
            yield changed(node, op=SWAP[type(op)]()), None
        case ast.UnaryOp(op=ast.Not() | ast.USub() | ast.Invert()):
            yield node.operand, None
        case ast.Constant(value=bool()):
            yield ast.Constant(not node.value), None
        case ast.Constant(value=int() | float()):
            yield ast.Constant(node.value + 1), None
        case ast.Call(func=ast.Name(id=name)) if name in SWAP:
            yield changed(node, func=changed(node.func, id=SWAP[name])), f"{name} -> {SWAP[name]}"
        case ast.Call(func=ast.Attribute(attr=name)) if name in SWAP:
            yield changed(node, func=changed(node.func, attr=SWAP[name])), f"{name} -> {SWAP[name]}"
        case ast.If(test=test) | ast.IfExp(test=test):
            for value in (False, True):
                yield changed(node, test=constant(value, test)), f"`{ast.unparse(test)}` -> {value}"
        case ast.Expr(value=ast.Call()) | ast.Assign(targets=[ast.Attribute() | ast.Subscript()]):
            yield ast.If(ast.Constant(False), [node], []), f"delete `{ast.unparse(node)}`"


def sites(node, statement=None):
    """Yield each node of a function body, with the first line of its statement."""
    if isinstance(node, ast.FunctionDef):
        for child in node.body:
            yield from sites(child, child.lineno)
        return
    is_assertion = isinstance(node, ast.Assert) or getattr(node, "arg", None) == "strict"
    if is_assertion or isinstance(node, ast.JoinedStr | ast.pattern):
        return
    if statement:
        statement = node.lineno if isinstance(node, ast.stmt) else statement
        yield node, statement
    for child in ast.iter_child_nodes(node):
        if child is not getattr(node, "annotation", None):
            yield from sites(child, statement)


def files_of(area):
    return [area] if area.endswith(".py") else sorted(map(str, Path(area).rglob("*.py")))


def parsed(file):
    return ast.parse(Path(file).read_text("utf-8"))


def mutants_of(file):
    tree = parsed(file)
    constructors = (node for node in ast.walk(tree) if getattr(node, "name", "") == "__init__")
    trivial = {node for each in constructors for node in each.body if isinstance(node, ast.Assign)}
    for number, (node, statement) in enumerate(sites(tree)):
        for variant, (new, text) in enumerate(variants(node)):
            shown = text or f"`{ast.unparse(node)}` -> `{ast.unparse(new)}` (col {node.col_offset})"
            yield Mutant(file, statement, node.lineno, number, variant, shown, node in trivial)


def rewritten(file, tree, replace):
    """Compile a tree after passing each node through `replace`, innermost first."""

    class Rewriter(ast.NodeTransformer):
        def visit(self, node):
            return replace(self.generic_visit(node))

    return compile(ast.fix_missing_locations(Rewriter().visit(tree)), Path(file).absolute(), "exec")


def with_mutants(file, mutants):
    tree = parsed(file)
    nodes = [node for node, _ in sites(tree)]
    chosen = {nodes[mutant.node]: mutant.variant for mutant in mutants}

    def replace(node):
        if node not in chosen:
            return node
        return ast.copy_location([*variants(node)][chosen[node]][0], node)

    return rewritten(file, tree, replace)


def with_probes(file, probes):
    def replace(node):
        if not isinstance(node, ast.stmt) or (file, node.lineno) not in probes:
            return node
        probe = ast.parse(f"__hits__[{probes[file, node.lineno]}] = 1").body[0]
        return [ast.increment_lineno(probe, node.lineno - 1), node]

    return rewritten(file, parsed(file), replace)


def nested_codes(code):
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield (inner.co_qualname, inner.co_firstlineno), inner
            yield from nested_codes(inner)


# Running tests


def cpu_s():
    return time.process_time() + sum(os.times()[2:4])


class Forks:
    """Runs collected tests in a fork, with other code for some files."""

    def __init__(self, session, folder):
        self.items = {item.nodeid: item for item in session.items}
        self.folder = folder
        self.functions = defaultdict(list)
        gc.unfreeze()
        for value in gc.get_objects():
            if type(value) is FunctionType and value.__name__ != "<lambda>":
                self.functions[value.__code__.co_filename].append(value)
        gc.freeze()

    def run(self, codes, tests, cost):
        """Yield (test, outcome, CPU seconds, probes as bits), and end after the first failure."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        reading, writing = os.pipe()
        if (pid := os.fork()) == 0:
            try:
                os.setsid()
                self._test(self._install(codes, folder), tests, cost, writing)
            finally:
                os._exit(0)
        os.close(writing)
        try:
            received = b""
            for test in tests:
                deadline = time.monotonic() + 30 + 40 * cost.get(test, 10)
                while b"\n" not in received and time.monotonic() < deadline:
                    if select.select([reading], [], [], 0.5)[0]:
                        received += os.read(reading, 1 << 16) or b"\n"
                line, _, received = received.partition(b"\n")
                outcome, seconds, bits = json.loads(line or '["failed", 0, "0"]')
                yield test, outcome, seconds, bits
                if outcome == "failed":
                    return
        finally:
            with suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)
            os.waitpid(pid, 0)
            os.close(reading)
            shutil.rmtree(folder, ignore_errors=True)

    def _install(self, codes, folder):
        (folder / "hits").write_bytes(bytes(1 << 13))
        (folder / "sitecustomize.py").write_text(hook := f"FOLDER = {str(folder)!r}{SITECUSTOMIZE}")
        os.environ.update(PYTHONPATH=str(folder), PYTEST_DEBUG_TEMPROOT=str(folder))
        exec(hook, {})  # noqa: S102 - this fork needs the same import hook as its children
        for code in codes:
            (folder / code.co_filename.replace("/", "%")[-200:]).write_bytes(marshal.dumps(code))
            new = dict(nested_codes(code))
            for function in self.functions[code.co_filename]:
                old = function.__code__
                function.__code__ = new.get((old.co_qualname, old.co_firstlineno), old)
        with (folder / "hits").open("r+b") as file:
            return mmap.mmap(file.fileno(), 0)

    def _test(self, hits, tests, cost, pipe):
        items = [self.items[test] for test in tests]
        digits = bytes.maketrans(b"\0\1", b"01")
        for item, following in zip(items, [*items[1:], None], strict=True):
            # The default action of this timer ends an endless loop.
            signal.setitimer(signal.ITIMER_VIRTUAL, 8 + 5 * cost.get(item.nodeid, 20))
            hits[:], start = bytes(len(hits)), cpu_s()
            outcome = item.config.hook.pytest_runtest_protocol(item=item, nextitem=following)
            bits = f"{int(hits[::-1].translate(digits), 2):x}"
            os.write(pipe, json.dumps([outcome, round(cpu_s() - start, 4), bits]).encode() + b"\n")
            if outcome == "failed":
                return


def file_of(test):
    return test.partition("::")[0]


@cache
def distance(source, tests):
    """Weigh a test file: 1 if it is named after the source file, up to 30 if it is unrelated."""
    module = Path(source.removeprefix("deploy/")).with_suffix("")
    is_beside = tests.startswith(f"tests/{module.parent}/")
    if is_beside and module.name in Path(tests).stem:
        return 1
    return 4 if is_beside or ".".join(module.parts) in Path(tests).read_text("utf-8") else 30


class Campaign:
    """A pytest plugin that replaces the loop over the tests."""

    def __init__(self, options, sample, probes, folder):
        self.options, self.sample, self.probes, self.folder = options, sample, probes, folder
        self.cost, self.reach, self.results = {}, {}, {}
        self.is_healthy = cache(lambda test: not self.failure([], [test]))
        self.compiled = cache(with_mutants)

    def pytest_runtestloop(self, session):
        if session.testsfailed:
            raise session.Interrupted("errors during collection")
        import_module("decmesh.scenario.user_code.controllers")  # Otherwise each fork imports it.
        self.forks = Forks(session, self.folder)
        for step in (self.record_reach, self.run_each, self.run_together):
            start = cpu_s()
            step()
            print(f"# {step.__name__}: {cpu_s() - start:.0f} CPU-seconds", flush=True)
        return True

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item, nextitem):
        reports = runtestprotocol(item, log=False, nextitem=nextitem)
        return "failed" if any(report.failed for report in reports) else "passed"

    def record_reach(self):
        files = sorted({file for file, _ in self.probes})
        key = zlib.crc32(b"".join(Path(file).read_bytes() for file in files))
        with (STORE / f"reach-{key:08x}.jsonl").open("a+", buffering=1) as store:
            store.seek(0)
            rows = {row[0]: row for row in map(json.loads, store)}
            if self.options.only and self.options.tests:  # These tests may have been edited.
                rows = {test: (test, "passed", 1.0, "-1") for test in self.forks.items}
            while missing := [test for test in self.forks.items if test not in rows]:
                print(f"# recording the reach of {len(missing)} tests", flush=True)
                codes = [with_probes(file, self.probes) for file in files]
                for row in self.forks.run(codes, missing, {}):
                    rows[row[0]] = row
                    print(json.dumps(row), file=store)
        for test, outcome, seconds, bits in map(rows.get, self.forks.items):
            if outcome == "failed":
                print(f"# omitted, because it fails without a mutant: {test}")
            else:
                self.cost[test], self.reach[test] = seconds, int(bits, 16)

    def reaching(self, mutants):
        mask = sum({1 << self.probes[mutant.file, mutant.statement] for mutant in mutants})
        return [test for test, bits in self.reach.items() if bits & mask]

    def failure(self, mutants, tests, seconds=math.inf):
        """Return the first test that fails with the mutants, or None."""
        files = {mutant.file for mutant in mutants}
        codes = [self.compiled(f, tuple(m for m in mutants if m.file == f)) for f in files]
        with closing(self.forks.run(codes, tests, self.cost)) as results:
            for test, outcome, used, _ in results:
                if outcome == "failed":
                    return test
                if (seconds := seconds - used) < 0:
                    break
        return None

    def note(self, mutant, result, test=""):
        self.results[mutant] = result
        print(result, mutant.id, mutant.text[:160], test[:200], sep="\t", flush=True)

    def run_each(self):
        end = cpu_s() + 60 * self.options.minutes
        for mutant in takewhile(lambda _: cpu_s() < end, self.sample):
            cases, price = Counter(), {}
            for test in self.reaching([mutant]):
                cases[name := test.partition("[")[0]] += 1
                weight = distance(mutant.file, file_of(test)) * cases[name] ** 0.5
                price[test] = (self.cost[test] + 0.01) * weight
            tests = sorted(price, key=price.get)
            failed = tests and self.failure([mutant], tests, self.options.seconds)
            if failed and self.is_healthy(failed):
                self.note(mutant, "caught", failed)
            else:
                self.note(mutant, "undecided" if tests else "UNREACHED")

    def run_together(self):
        alive = [mutant for mutant, result in self.results.items() if result == "undecided"]
        near = Counter()
        for mutant in alive:
            for file in set(map(file_of, self.reaching([mutant]))):
                near[file] += distance(mutant.file, file) ** -2
        tests = sorted(self.reach, key=lambda test: -near[file_of(test)])
        while alive and tests:
            files = set(map(file_of, self.reaching(alive)))
            tests = [test for test in tests if file_of(test) in files]
            print(f"# {len(alive)} mutants, {len(tests)} tests left", flush=True)
            if not (failed := self.failure(alive, tests[:BATCH])):
                tests = tests[BATCH:]
                continue
            culprit = self.is_healthy(failed) and self.culprit(alive, failed)
            if culprit:
                alive.remove(culprit)
                self.note(culprit, "caught", failed)
            else:
                print(f"# no single mutant fails {failed}", flush=True)
            tests = tests[tests.index(failed) + (not culprit) :]
        for mutant in alive:
            self.note(mutant, "SURVIVED", f"{len(self.reaching([mutant]))} tests reach it")

    def culprit(self, mutants, test):
        """Find by bisection a mutant that fails a test alone; first among those that it reaches."""
        reached = [m for m in mutants if self.reach[test] >> self.probes[m.file, m.statement] & 1]
        for suspects in (reached, [mutant for mutant in mutants if mutant not in reached]):
            group = suspects
            while half := len(group) // 2:
                group = group[:half] if self.failure(group[:half], [test]) else group[half:]
            if group and self.failure(group, [test]):
                return group[0]
        return None


def drawn(every, options):
    """Take turns among the areas, so that a time limit leaves a random sample of each."""
    if options.only:
        by_id = {mutant.id: mutant for mutant in every}
        if unknown := set(options.only.split(",")) - by_id.keys():
            sys.exit(f"unknown mutant {min(unknown)}; an edit of its file changes the ID")
        return [by_id[name] for name in options.only.split(",")]
    columns = []
    for area in options.areas:
        if not (pool := [mutant for mutant in every if mutant.file.startswith(area)]):
            sys.exit(f"{area} has no mutants; add it to AREAS")
        random.Random(f"{options.seed} {area}").shuffle(pool)
        first = {}  # Two mutants of one node cannot be planted together.
        for mutant in pool:
            first.setdefault((mutant.file, mutant.node), mutant)
        columns.append([*first.values()][: options.count])
    return [mutant for row in zip_longest(*columns) for mutant in row if mutant]


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("areas", nargs="*", default=AREAS, help="files or folders within AREAS")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--count", type=int, default=30, help="mutants per area")
    parser.add_argument("--seconds", type=float, default=1.5, help="CPU time per mutant in step 2")
    parser.add_argument("--minutes", type=float, default=math.inf, help="CPU time for step 2")
    parser.add_argument("--only", help="IDs from an earlier output, with commas between them")
    parser.add_argument("--tests", nargs="+", default=[], help="test paths; default: all")
    parser.add_argument("--marks", default="quick", help="pytest's marker expression")
    options = parser.parse_args()
    every = [mutant for area in AREAS for file in files_of(area) for mutant in mutants_of(file)]
    probes = {place: n for n, place in enumerate(sorted({(m.file, m.statement) for m in every}))}
    every = [mutant for mutant in every if not mutant.is_trivial]
    STORE.mkdir(parents=True, exist_ok=True)
    os.environ.setdefault("DECMESH_TEST_CACHE", str(STORE / "cache"))
    os.environ["OPENBLAS_NUM_THREADS"] = "1"
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # Every fork would compile its imports.
    sys.dont_write_bytecode = False
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    signal.signal(signal.SIGINT, signal.default_int_handler)  # A background job ignores it.
    with tempfile.TemporaryDirectory(prefix="m") as folder:
        campaign = Campaign(options, drawn(every, options), probes, folder)
        arguments = ["-m", options.marks, "-q", "--tb=no", "-p", "no:cacheprovider", *options.tests]
        code = pytest.main(arguments, [campaign])
    for area in options.areas:
        counts = Counter(r for m, r in campaign.results.items() if m.file.startswith(area))
        possible = sum(mutant.file.startswith(area) for mutant in every)
        if counts:
            print(f"{area}: {counts.total()} of {possible} mutants, {dict(counts)}")
    return code


if __name__ == "__main__":
    sys.exit(main())
