"""Replaces functions of the standard library, also for the code that has already imported them."""
from __future__ import annotations

import ctypes
import gc
import types
from typing import Any


def replace_references(replacements: list[tuple[Any, Any]]) -> None:
    """In the variables of modules, classes and closures, and in default arguments. Each pair is a function and its replacement."""
    by_id = {id(original): replacement for original, replacement in replacements}
    tuples = []
    for holder in gc.get_referrers(*(original for original, _ in replacements)):
        if type(holder) is dict:
            holder.update({name: by_id[id(value)] for name, value in list(holder.items()) if id(value) in by_id})
        elif isinstance(holder, types.CellType):
            holder.cell_contents = by_id[id(holder.cell_contents)]
        elif type(holder) is tuple and not any(holder is pair for pair in replacements):
            tuples.append(holder)
    for holder in gc.get_referrers(*tuples):
        if isinstance(holder, types.FunctionType) and holder.__defaults__:
            holder.__defaults__ = tuple(by_id.get(id(each), each) for each in holder.__defaults__)


def bound_methods_of(*owners: type) -> list[Any]:
    """The methods of these built-in classes that somebody holds, as after `now = datetime.now`."""
    holders = gc.get_referrers(*owners)
    return [each for each in holders if isinstance(each, types.BuiltinMethodType) and each.__self__ in owners]


def set_builtin_attribute(owner: type, name: str, value: Any) -> None:
    """Python refuses setattr for a built-in class. A subclass in its place would break type checks and earlier imports."""
    (attributes,) = gc.get_referents(owner.__dict__)
    attributes[name] = value
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(owner))
