"""Pickling of the user's code by value, for the parts of the language that cloudpickle lacks.

An annotation or a lazy import that the code never evaluates must not keep it from being sent.
"""

import sys
from annotationlib import Format, ForwardRef, call_evaluate_function, get_annotations
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from operator import getitem
from pkgutil import resolve_name
from types import CodeType, FunctionType, LazyImportType
from typing import Any, ParamSpec, TypeAliasType, TypeVar, TypeVarTuple

import cloudpickle

from module_agent.custom.assignments import copied_alias, copied_sentinel
from module_agent.custom.global_generators import generator_function_name
from module_agent.custom.sandbox import FAILURES
from module_agent.custom.user_code import failing_import


def resolved(value: Any) -> Any:
    """Return the target of a lazy import. One that fails is returned as it is, like any value."""
    if type(value) is LazyImportType:
        with suppress(*FAILURES):  # The code may never use it.
            return value.resolve()
    return value


def names_in(code: CodeType) -> Iterator[str]:
    """Yield the global variables and attributes that code names, also in its inner functions."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from names_in(constant)


class CodePickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Also sends lazy imports, deferred annotations, type parameters, aliases and sentinels."""

    def reducer_override(self, value: Any) -> Any:
        """Return the recipe for a copy of a value, or `NotImplemented` for the usual one."""
        match value:
            case LazyImportType():
                return _reduced_import(value)
            case ForwardRef():  # It holds all variables of its module.
                return ForwardRef, (value.__forward_arg__,)
            case TypeVar() | ParamSpec() | TypeVarTuple() if not _is_importable(value):
                return _reduced_parameter(value)
            case TypeAliasType() if not _is_importable(value):
                return copied_alias, (value.evaluate_value,)
            case sentinel() if not _is_importable(value):
                return copied_sentinel, (value.__name__, id(value))
        name = generator_function_name(value)
        return (resolve_name, (name,)) if name else super().reducer_override(value)

    def _dynamic_function_reduce(self, function: FunctionType) -> Any:
        """Give cloudpickle a copy whose annotations it can read."""
        code, variables = function.__code__, function.__globals__
        for name in variables.keys() & names_in(code):
            if type(variables[name]) is LazyImportType:  # It looks for submodules only in modules.
                variables[name] = resolved(variables[name])
        copy = FunctionType(code, variables, function.__name__, None, function.__closure__)
        for name in ("module", "qualname", "doc", "dict", "defaults", "kwdefaults"):
            setattr(copy, f"__{name}__", getattr(function, f"__{name}__"))
        copy.__annotations__ = get_annotations(function, format=Format.FORWARDREF)
        return super()._dynamic_function_reduce(copy)


def _reduced_parameter(value: TypeVar | ParamSpec | TypeVarTuple) -> Any:
    if not (isinstance(value, TypeVar) and value.evaluate_bound):
        return type(value), (value.__name__,)
    bound = call_evaluate_function(value.evaluate_bound, Format.FORWARDREF)
    return partial(TypeVar, bound=bound), (value.__name__,)


def _reduced_import(value: LazyImportType) -> Any:
    """Send the target of a lazy import, or else its failure. Python does not expose its name."""
    try:
        return getitem, ([value.resolve()], 0)
    except FAILURES as error:
        # The exception's own class may belong to the module that cannot be imported.
        kind = next(each for each in type(error).__mro__ if each.__module__ == "builtins")
        return failing_import, (kind, str(error))


def _is_importable(value: Any) -> bool:
    module = value.__module__
    if module == "__main__" or module in cloudpickle.list_registry_pickle_by_value():
        return False
    return getattr(sys.modules.get(module), value.__name__, None) is value
