"""A board's private states of the global generators of `random` and `numpy.random`.

1. The modules stay shared, because libraries such as scipy draw from their generators too. Their
   states are exchanged instead, while the board's code runs.
2. An exchange takes several times as long as a simple law. A board therefore gets a state only
   when its code first looks up a function of that generator, as in `from random import gauss`.
   The state is unseeded, as in a new process. Until then, a library that draws for the board
   without such a lookup uses the caller's state.
3. To see that lookup, the modules have another class while boards' code runs.
4. Neither module is imported for this, because most laws need neither.
"""

import sys
from collections.abc import Callable
from contextvars import ContextVar
from importlib import import_module
from importlib.machinery import SourceFileLoader
from types import BuiltinMethodType, MethodType, ModuleType
from typing import Any, NamedTuple

type States = dict[str, Any]
"""The saved states of one board or of the caller, by the name of the generator's module."""
type _Variables = dict[str, Any]


class _Generator(NamedTuple):
    """The access to a generator's state. It gets the module's variables, and so is no lookup."""

    unseeded: Callable[[_Variables], Any]
    save: Callable[[_Variables], Any]
    restore: Callable[[_Variables, Any], None]


def _restore_numpy(random: _Variables, saved: tuple[object, dict[str, Any] | None]) -> None:
    """A bit generator keeps its own state, except for the second value of a pair of normal ones."""
    bit_generator, state = saved
    random["set_bit_generator"](bit_generator)
    if state is not None and state["has_gauss"]:
        random["set_state"](state)


GENERATORS = {
    "random": _Generator(
        unseeded=lambda random: random["Random"]().getstate(),
        save=lambda random: random["getstate"](),
        restore=lambda random, state: random["setstate"](state),
    ),
    "numpy.random": _Generator(
        unseeded=lambda random: (random["MT19937"](), None),
        save=lambda random: (random["get_bit_generator"](), random["get_state"](legacy=False)),
        restore=_restore_numpy,
    ),
}
_EXCHANGE: ContextVar[StateExchange | None] = ContextVar("state_exchange", default=None)


class _WatchedModule(ModuleType):
    """A generator's module while boards' code runs. Hashes and pickles treat it as a plain one."""

    __qualname__ = ModuleType.__qualname__

    def __getattribute__(self, name: str) -> Any:
        value = ModuleType.__getattribute__(self, name)
        is_function = name[:1].islower() and callable(value)
        if is_function and name != "default_rng" and (exchange := _EXCHANGE.get()) is not None:
            exchange.require_state(ModuleType.__getattribute__(self, "__name__"))
        return value

    def __reduce__(self) -> tuple[Any, ...]:
        return import_module, (self.__name__,)


class WatchingLoader(SourceFileLoader):
    """The loader of a generator's module that a board's code is the first to import."""

    def exec_module(self, module: ModuleType) -> None:
        """Execute the module, and watch it before its importer can read it."""
        super().exec_module(module)
        if (exchange := _EXCHANGE.get()) is not None:
            exchange.watch(module)


class StateExchange:
    """Puts the states of one board after another in place. The caller holds `IMPORT_STATE_LOCK`."""

    def __init__(self) -> None:
        self.board: States | None = None
        """Those of the board whose code may run."""
        self.owners: dict[str, States] = {}
        """The owner of the present state of each generator that was exchanged."""
        self._callers: States = {}
        self._watched: list[ModuleType] = []
        self._outer = _EXCHANGE.get()

    def open(self) -> None:
        """Start to watch this thread's lookups."""
        _EXCHANGE.set(self)
        for name in GENERATORS:
            if type(module := sys.modules.get(name)) is ModuleType:
                self.watch(module)

    def watch(self, module: ModuleType) -> None:
        """Report the lookups in a module until `close`."""
        self._watched.append(module)
        module.__class__ = _WatchedModule

    def require_state(self, name: str) -> None:
        """Give the present board its own state of a generator, unless it has one."""
        if self.board is not None and name not in self.board:
            self.board[name] = GENERATORS[name].unseeded(vars(sys.modules[name]))
            self.put_in_place(self.board)

    def put_in_place(self, states: States) -> None:
        """Give the generators these states, and the caller's where there are none."""
        for name in self.owners | states:
            previous = self.owners.get(name, self._callers)
            owner = states if name in states else self._callers
            if owner is not previous:
                generator, variables = GENERATORS[name], vars(sys.modules[name])
                previous[name] = generator.save(variables)
                self.owners[name] = {}  # After a signal, the state must not be saved again.
                generator.restore(variables, owner[name])
                self.owners[name] = owner

    def close(self) -> None:
        """Restore the caller's states. If a signal interrupts this, it can be called again."""
        self.board = None
        if self.owners:
            self.put_in_place(self._callers)
        for module in self._watched:
            module.__class__ = ModuleType
        _EXCHANGE.set(self._outer)


def generator_function_name(value: Any) -> str | None:
    """Return a name such as `random:gauss` if the value is a method of a global generator.

    Such a method is identified by its name. A pickle would detach it from the generator.
    """
    if type(value) in (MethodType, BuiltinMethodType):
        function = getattr(value, "__name__", "")
        for name in GENERATORS:
            if (module := sys.modules.get(name)) and vars(module).get(function) is value:
                return f"{name}:{function}"
    return None
