"""Checks the function that a handler passes to c.run, and binds its variables."""
from __future__ import annotations

import types
from typing import Any, Callable

from .errors import Error, frame_of_caller, place_of_caller

HAS_STAR_ARGUMENTS = 0x04  # inspect.CO_VARARGS, without the cost of that import


def check_takes_key(function: Callable[..., Any]) -> None:
    """A TypeError would be retried for hours, and `lambda item=item` would get the key as its item."""
    if isinstance(function, types.FunctionType) and not function.__code__.co_flags & HAS_STAR_ARGUMENTS:
        code = function.__code__
        required = code.co_argcount - len(function.__defaults__ or ())
        has_optional_key = required == 0 < code.co_argcount and code.co_name != "<lambda>"
        if required != 1 and not has_optional_key:
            raise Error(f"{place_of_caller()}: the function of a step takes one argument, its idempotency key")


def bind_variables(function: Callable[[str], Any]) -> Callable[[str], Any]:
    """Gives a closure, and the local functions that it uses, the values that the handler's variables have now.

    Otherwise all steps from one loop would see its last value.
    """
    return _bind(function, _variables_of_handler(), {}) if _is_closure(function) else function


def _is_closure(value: object) -> bool:
    return isinstance(value, types.FunctionType) and bool(value.__closure__)


def _bind(function: Any, names: set[str], copies: dict[int, types.CellType]) -> Any:
    cells = tuple(
        _copy_cell(cell, names, copies) if name in names else cell
        for name, cell in zip(function.__code__.co_freevars, function.__closure__)
    )
    bound = types.FunctionType(function.__code__, function.__globals__, function.__name__, function.__defaults__, cells)
    bound.__kwdefaults__, bound.__dict__ = function.__kwdefaults__, function.__dict__
    return bound


def _variables_of_handler() -> set[str]:
    """Those that closures can capture, in the frames between c.run and the part of the SDK that runs the handler."""
    names: set[str] = set()
    frame: types.FrameType | None = frame_of_caller()
    while frame and frame.f_globals.get("__package__") != __package__:
        names.update(frame.f_code.co_cellvars)
        frame = frame.f_back
    return names


def _copy_cell(cell: types.CellType, names: set[str], copies: dict[int, types.CellType]) -> types.CellType:
    if id(cell) not in copies:
        try:
            copy = copies[id(cell)] = types.CellType(cell.cell_contents)
        except ValueError:  # the variable has no value yet
            return cell
        if _is_closure(copy.cell_contents):
            copy.cell_contents = _bind(copy.cell_contents, names, copies)
    return copies[id(cell)]
