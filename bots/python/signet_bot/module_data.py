"""Finds the module-level data that functions can reach through the bot's own functions, classes and modules."""
from __future__ import annotations

import collections
import contextlib
import functools
import re
import sys
from collections.abc import Mapping
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, Callable, Iterable

#: The address of a service may be corrected: it does not say which operation a step performs.
ONE_URL = re.compile(r"\w+://[^\s,]*")
SCALARS = str, bytes, int, float, bool, type(None)


def _is_own(module: str | None) -> bool:
    """Whether it is part of the bot, and not of Python, the SDK or an installed package."""
    if str(module).partition(".")[0] in (sys.stdlib_module_names - {"__main__"}) | {__package__}:
        return False
    return not re.search(r"/(site|dist)-packages/", getattr(sys.modules.get(str(module)), "__file__", None) or "")


def _names_in(code: CodeType) -> set[str]:
    """Of the global variables and the attributes that it uses."""
    return set(code.co_names).union(*(_names_in(each) for each in code.co_consts if isinstance(each, CodeType)))


class ModuleData:
    def __init__(self, roots: Iterable[Any], encode: Callable[[Any], str]) -> None:
        """The roots are functions, classes and modules. What these functions capture is left out.

        `encode` raises TypeError for an object that is not a value.
        """
        #: The contents of the variables of each name.
        self.texts: dict[str, set[str]] = collections.defaultdict(set)
        #: The names of those that hold more than a scalar.
        self.structured: set[str] = set()
        self._encode = encode
        self._names: set[str] = set()  # that the code which was found so far uses
        self._namespaces: list[Mapping[str, Any]] = []  # of the modules and classes that were found so far
        self._followed: set[int] = set()
        self._added: set[tuple[str, int]] = set()
        for root in roots:
            if type(root) is FunctionType:
                self._add_code(root)
            else:
                self._follow(root)
        while attributes := self._find_new_attributes():
            for name, value in attributes:
                self._add(name, value)

    def _find_new_attributes(self) -> list[tuple[str, Any]]:
        return [
            (name, value)
            for namespace in self._namespaces
            for name, value in namespace.items()
            if (type(value) is FunctionType if name.startswith("__") else name in self._names)
            and (name, id(value)) not in self._added
        ]

    def _add(self, name: str, value: Any) -> None:
        if (name, id(value)) in self._added:
            return
        self._added.add((name, id(value)))
        if self._follow(value) or (type(value) is str and ONE_URL.fullmatch(value)):
            return
        self.texts[name].add(repr(self._describe(value, ())))
        if type(value) not in SCALARS:
            self.structured.add(name)

    def _add_code(self, function: FunctionType) -> None:
        if not _is_own(function.__globals__.get("__name__")):
            return
        names = _names_in(function.__code__)
        self._names |= names
        for name in names & function.__globals__.keys():
            if not name.startswith("__"):
                self._add(name, function.__globals__[name])

    def _follow(self, value: Any) -> bool:
        """False: it is data. Code is searched for the data that it uses, and may itself change."""
        kind = type(value)  # isinstance would run the code of a lazy proxy
        if kind in (staticmethod, classmethod):
            return self._follow(value.__func__)
        if kind is property:
            return self._follow(value.fget)
        if kind is functools.cached_property:
            return self._follow(value.func)
        if not issubclass(kind, (FunctionType, type, ModuleType)):
            return callable(value) and self._follow_wrapper(value)
        if id(value) not in self._followed:
            self._followed.add(id(value))
            if kind is FunctionType:
                self._add_function(value)
            elif issubclass(kind, type):
                self._namespaces += [vars(each) for each in value.__mro__ if _is_own(each.__module__)]
            elif _is_own(value.__name__):
                self._namespaces.append(vars(value))
        return True

    def _follow_wrapper(self, value: Any) -> bool:
        """Such as the result of functools.cache."""
        wrapped = getattr(value, "__dict__", {}).get("__wrapped__")
        return wrapped is not None and self._follow(wrapped)

    def _add_function(self, function: FunctionType) -> None:
        self._add_code(function)
        code = function.__code__
        held = dict(zip(reversed(code.co_varnames[: code.co_argcount]), reversed(function.__defaults__ or ())))
        held.update(function.__kwdefaults__ or {})
        for name, cell in zip(code.co_freevars, function.__closure__ or ()):
            with contextlib.suppress(ValueError):  # the variable has no value yet
                held[name] = cell.cell_contents
        for name, value in held.items():
            if not self._follow(value) and type(value) not in SCALARS and _is_own(function.__globals__.get("__name__")):
                self._add(name, value)

    def _describe(self, value: Any, parents: tuple[int, ...]) -> Any:
        kind = type(value)
        if kind in SCALARS:
            return value
        if id(value) in parents:
            return "cycle"
        if self._follow(value):
            return getattr(value, "__name__", "")
        parts = self._find_parts(value)
        if parts is None:
            try:
                return self._encode(value)
            except (TypeError, ValueError, AttributeError):  # a library's object, such as a client with its connections
                return kind.__name__
        described = [self._describe(each, (*parents, id(value))) for each in parts]
        return sorted(map(repr, described)) if issubclass(kind, (set, frozenset)) else described

    def _find_parts(self, value: Any) -> list[Any] | None:
        kind = type(value)
        if issubclass(kind, (list, tuple, set, frozenset, collections.deque)):
            return list(value)
        if issubclass(kind, Mapping) and kind.__module__ != "os":  # the environment differs between processes
            return list(value.items())
        if kind is MethodType:
            return [value.__func__, value.__self__]
        if kind is functools.partial:
            return [value.func, value.args, value.keywords]
        if not (_is_own(kind.__module__) or kind.__name__ == "SimpleNamespace") or issubclass(kind, SCALARS):
            return None
        slots = [name for each in kind.__mro__ for name in vars(each).get("__slots__", ()) if name[:2] != "__"]
        return [kind, getattr(value, "__dict__", {}), *(getattr(value, name, None) for name in slots)]
