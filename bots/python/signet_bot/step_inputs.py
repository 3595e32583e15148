"""Hashes what the functions of steps capture, so that the node can compare the replays of two releases.

The values may be secret. The node only compares the hashes, and neither stores nor shows them.
"""
from __future__ import annotations

import collections
import contextlib
import dataclasses
import enum
import functools
import hashlib
import json
from types import BuiltinFunctionType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any, Callable

from .module_data import ModuleData
from .protocol import Json

MODULES_OF_VALUES = "datetime", "decimal", "fractions", "pathlib", "uuid"


def _as_json(value: Any) -> Any:
    """Raises TypeError for an object that may hold anything, such as a client with its connections."""
    kind = type(value)
    if kind in (set, frozenset):
        return sorted(map(_encode, value))
    if dataclasses.is_dataclass(kind):
        return [getattr(value, field.name) for field in dataclasses.fields(kind)]
    is_simple = kind in (bytes, bytearray, range, complex) or issubclass(kind, enum.Enum)
    if is_simple or kind.__module__.partition(".")[0] in MODULES_OF_VALUES:
        return str(value)
    raise TypeError


_encode: Callable[[Any], str] = json.JSONEncoder(default=_as_json).encode


class _Captures:
    """What one function has captured, including through the functions that it has captured."""

    def __init__(self, function: Callable[[str], Any]) -> None:
        self.values: dict[str, str] = collections.defaultdict(str)
        self.code: list[Any] = []
        self.functions: list[FunctionType] = []
        self.types: set[type] = set()  # of the values and objects
        self.objects: list[Any] = []  # whose contents are unknown
        self._followed: set[int] = set()
        self._add("function", function)

    def _add(self, name: str, value: Any) -> None:
        kind = type(value)  # isinstance would run the code of a lazy proxy
        if kind is FunctionType:
            self._add_function(value)
        elif kind is MethodType:
            self._add_all({"function": value.__func__, "self": value.__self__})
        elif kind is functools.partial:
            arguments = {f"argument {place}": each for place, each in enumerate(value.args, 1)}
            self._add_all({"function": value.func, **arguments, **value.keywords})
        elif issubclass(kind, (ModuleType, BuiltinFunctionType, type)):
            self.code.append(value)
        else:
            self.types.add(kind)
            try:
                self.values[name] += _encode(value)
            except (TypeError, ValueError, AttributeError, RecursionError):
                self.objects.append(value)

    def _add_all(self, values: dict[str, Any]) -> None:
        for name, value in values.items():
            self._add(name, value)

    def _add_function(self, function: FunctionType) -> None:
        if id(function) in self._followed:
            return
        self._followed.add(id(function))
        code = function.__code__
        self.code.append(code)
        self.functions.append(function)
        for name, cell in zip(code.co_freevars, function.__closure__ or ()):
            with contextlib.suppress(ValueError):  # the variable has no value yet
                self._add(name, cell.cell_contents)
        parameters = reversed(code.co_varnames[: code.co_argcount])
        self._add_all(dict(zip(parameters, reversed(function.__defaults__ or ()))))
        self._add_all(function.__kwdefaults__ or {})


class _StepsOfOneName:
    def __init__(self, first: _Captures) -> None:
        self._first, self._count = first, 0
        self._hashes: dict[str, hashlib.blake2b] = collections.defaultdict(lambda: hashlib.blake2b(digest_size=12))
        self._varying: set[str] = set()
        self._differ_unseen = False

    def add(self, step: _Captures) -> None:
        first = self._first
        self._count += 1
        for name, text in step.values.items():
            self._hashes[name].update(f"{self._count} {text}\n".encode())
            if text != first.values.get(name):
                self._varying.add(name)
        self._differ_unseen |= list(map(id, step.code + step.objects)) != list(map(id, first.code + first.objects))

    def _describe_module_data(self) -> list[Json]:
        """A captured index shows the order of steps only while the data in which they look it up stays the same."""
        first = self._first
        namespaces = [each for each in first.code if not isinstance(each, (CodeType, BuiltinFunctionType))]
        data = ModuleData([*first.functions, *namespaces, *first.types], _encode)
        return [
            {
                "name": "global " + name,
                "hash": hashlib.blake2b(_encode(texts).encode(), digest_size=12).hexdigest(),
                "varies": name in data.structured,  # the new release must then have it too, under any name
            }
            for name, texts in data.texts.items()
        ]

    def describe(self) -> Json:
        inputs = [
            {"name": name, "hash": values.hexdigest(), "varies": name in self._varying}
            for name, values in self._hashes.items()
        ]
        if self._count > 1:
            inputs += self._describe_module_data()
        # Steps with equal values may still find different ones in an object.
        is_identified = not self._differ_unseen and bool(self._varying or not self._first.objects)
        return {"count": self._count, "inputs": inputs, "identified": is_identified}


class StepInputs:
    def __init__(self) -> None:
        self._by_name: dict[str, _StepsOfOneName] = {}

    def add(self, name: str, function: Callable[[str], Any]) -> None:
        step = _Captures(function)
        if name not in self._by_name:
            self._by_name[name] = _StepsOfOneName(step)
        self._by_name[name].add(step)

    def describe(self) -> list[Json]:
        """The field `operations` of the result."""
        return [{"name": name, **steps.describe()} for name, steps in self._by_name.items()]
