"""Checks the function that a handler passes to c.run, and binds its variables."""
from __future__ import annotations

import functools
from types import CellType, FrameType, FunctionType, SimpleNamespace
from typing import Any, Callable

from .errors import Error, place_of_caller

HAS_STAR_ARGUMENTS = 0x04  # inspect.CO_VARARGS, without the cost of that import
Variable = tuple[str, str]  # its source file and its name


def check_takes_key(function: Callable[..., Any]) -> None:
    """A TypeError would be retried for hours, and `lambda item=item` would get the key as its item."""
    if isinstance(function, FunctionType) and not function.__code__.co_flags & HAS_STAR_ARGUMENTS:
        code = function.__code__
        required = code.co_argcount - len(function.__defaults__ or ())
        has_optional_key = required == 0 < code.co_argcount and code.co_name != "<lambda>"
        if required != 1 and not has_optional_key:
            raise Error(f"{place_of_caller()}: the function of a step takes one argument, its idempotency key")


def bind_variables(function: Callable[[str], Any], caller: FrameType) -> tuple[Callable[[str], Any], list[CellType]]:
    """Gives a closure, and the local functions that it uses, the values that the handler's variables have now.

    Otherwise all steps from one loop would see its last value. Decorators and functools.partial are followed.
    The second result holds the closure's copies of these variables.
    """
    if not _parts_of(function):
        return function, []
    binder = _Binder(_variables_of_handler(caller))
    return binder.bind(function), binder.variables


class VariableSnapshot:
    """Notices the changes of a step's variables that can be found in constant time."""

    def __init__(self, variables: list[CellType]) -> None:
        self._values = [(cell, value, _length_of(value)) for cell in variables for value in _parts_of(cell)]

    def was_assigned(self) -> bool:
        try:
            return any(cell.cell_contents is not value for cell, value, _ in self._values)
        except ValueError:  # the variable was deleted
            return True

    def was_resized(self) -> bool:
        return any(_length_of(value) != length for _, value, length in self._values)


class ContentSnapshot:
    """Notices any change in the lists, dictionaries, sets and dataclasses that a step's variables hold, at any depth."""

    def __init__(self, variables: list[CellType]) -> None:
        self._contents: dict[int, tuple[Any, list[Any]]] = {}
        pending = [value for cell in variables for value in _parts_of(cell)]
        while pending:
            value = pending.pop()
            if id(value) not in self._contents and (items := _items_of(value)) is not None:
                self._contents[id(value)] = value, items
                pending += items

    def has_changed(self) -> bool:
        return not all(_are_same(items, _items_of(value) or []) for value, items in self._contents.values())


def _items_of(value: Any) -> list[Any] | None:
    kind = type(value)
    if issubclass(kind, dict):
        return [*value, *value.values()]
    if issubclass(kind, (list, tuple, set, bytearray)):
        return list(value)
    if kind is SimpleNamespace:
        return _items_of(vars(value))
    if hasattr(kind, "__dataclass_fields__"):
        return [getattr(value, name, None) for name in getattr(kind, "__dataclass_fields__")]
    return None


def _are_same(before: list[Any], now: list[Any]) -> bool:
    return len(before) == len(now) and all(
        old is new or (type(old) is type(new) and type(old) in (str, bytes, int, float) and old == new)
        for old, new in zip(before, now)
    )


def _length_of(value: Any) -> int:
    return len(value) if type(value) in (list, dict, set, bytearray) else 0


def _variables_of_handler(frame: FrameType | None) -> set[Variable]:
    """Those that closures can capture, in the frames between c.run and the part of the SDK that runs the handler."""
    names: set[Variable] = set()
    while frame and frame.f_globals.get("__package__") != __package__:
        code = frame.f_code
        for name in code.co_cellvars:
            names.add((code.co_filename, name))
        frame = frame.f_back
    return names


def _captured_by(function: FunctionType) -> list[Variable]:
    code = function.__code__
    return [(code.co_filename, name) for name in code.co_freevars]


def _parts_of(value: Any) -> list[Any]:
    """What a callable has captured, or the content of a cell."""
    kind = type(value)  # isinstance would run the code of a lazy proxy
    if kind is CellType:
        try:
            return [value.cell_contents]
        except ValueError:  # the variable has no value yet
            return []
    if kind is FunctionType:
        return [*(value.__closure__ or ()), *(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values()]
    if kind is functools.partial:
        return [value.func, *value.args, *value.keywords.values()]
    if callable(value) and kind.__new__ is object.__new__ and not getattr(kind, "__slots__", ()):
        return list(getattr(value, "__dict__", {}).values())
    return []


class _Binder:
    """Copies only what leads to a variable of the handler, so that the variables of a decorator stay shared."""

    def __init__(self, names: set[Variable]) -> None:
        self.variables: list[CellType] = []
        self._names = names
        self._copies: dict[int, Any] = {}

    def bind(self, value: Any) -> Any:
        if not callable(value) and type(value) is not CellType:
            return value
        if id(value) in self._copies or not self._reaches_handler(value, set()):
            return self._copies.get(id(value), value)
        if isinstance(value, CellType):
            return self._copy_cell(value)
        if isinstance(value, FunctionType):
            return self._copy_function(value)
        if isinstance(value, functools.partial):
            return functools.partial(*map(self.bind, (value.func, *value.args)), **self._bind_values(value.keywords))
        copy = self._copies[id(value)] = object.__new__(type(value))
        vars(copy).update(self._bind_values(vars(value)))
        return copy

    def _bind_values(self, values: dict[str, Any]) -> dict[str, Any]:
        return {name: self.bind(each) for name, each in values.items()}

    def _reaches_handler(self, value: Any, seen: set[int]) -> bool:
        seen.add(id(value))
        if type(value) is FunctionType and not self._names.isdisjoint(_captured_by(value)):
            return True
        return any(id(each) not in seen and self._reaches_handler(each, seen) for each in _parts_of(value))

    def _copy_function(self, function: FunctionType) -> FunctionType:
        cells = tuple(
            self._copy_cell(cell) if name in self._names else self.bind(cell)
            for name, cell in zip(_captured_by(function), function.__closure__ or ())
        )
        defaults = function.__defaults__ and tuple(map(self.bind, function.__defaults__))
        copy = FunctionType(function.__code__, function.__globals__, function.__name__, defaults, cells)
        copy.__kwdefaults__ = function.__kwdefaults__ and self._bind_values(function.__kwdefaults__)
        copy.__dict__ = function.__dict__
        return copy

    def _copy_cell(self, cell: CellType) -> CellType:
        if id(cell) not in self._copies and _parts_of(cell):
            copy = self._copies[id(cell)] = CellType()
            copy.cell_contents = self.bind(cell.cell_contents)
            self.variables.append(copy)
        return self._copies.get(id(cell), cell)
