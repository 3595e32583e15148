#!/usr/bin/env python3
"""Checks the layers of ARCHITECTURE.md: a module includes only itself and the modules that are listed before it.

Usage: layers.py SOURCE_DIR. A module is a folder with C++ sources. An order without violations proves that there is no cycle.
"""
import pathlib
import posixpath
import re
import sys

CHECKED = ("messages", "net", "storage", "actors", "gateway", "bots/sdk", "bots/testing", "clients/cpp", "tools/cli")
INCLUDE_PATH = ("", "bots/sdk", "bots/testing", "clients/cpp")


def read_sources(root):
    paths = (path for top in CHECKED for path in (root / top).rglob("*") if path.suffix in (".cpp", ".hpp", ".c", ".h"))
    return {path.relative_to(root).as_posix(): path.read_text() for path in paths}


def read_order(architecture):
    section = architecture.partition("\n## Layers\n")[2].partition("\n## ")[0]
    return re.findall(r"^\| `([a-z0-9_/]+)` \|", section, re.MULTILINE)


def module_of(path):
    """The public headers of a library, in signet/, belong to that library."""
    return posixpath.dirname(path).removesuffix("/signet")


def find_problems(sources, order):
    modules = set(map(module_of, sources))
    problems = [f"{module} is not listed in ARCHITECTURE.md" for module in sorted(modules - set(order))]
    problems += [
        f"{module} is listed in ARCHITECTURE.md and has no sources" for module in order if module not in modules
    ]
    problems += [
        f"{module} is listed twice in ARCHITECTURE.md" for module in sorted(modules) if order.count(module) > 1
    ]
    if problems:
        return problems
    for path, text in sorted(sources.items()):
        for name in re.findall(r'^#\s*include ["<]([^">]+)[">]', text, re.MULTILINE):
            candidates = (
                posixpath.normpath(posixpath.join(base, name)) for base in (posixpath.dirname(path), *INCLUDE_PATH)
            )
            target = next((each for each in candidates if each in sources), path)
            if order.index(module_of(target)) > order.index(module_of(path)):
                problems.append(f"{path} includes {target}, but {module_of(target)} is listed after {module_of(path)}")
    return problems


def main():
    root = pathlib.Path(sys.argv[1])
    sources, order = read_sources(root), read_order((root / "ARCHITECTURE.md").read_text())
    problems = find_problems(sources, order)
    with_cycle = {**sources, "storage/views/planted.cpp": '#include "storage/retention/erasure.hpp"\n'}
    if not problems and len(find_problems(with_cycle, order)) != 1:
        problems.append("a planted cycle between storage/views and storage/retention was not found")
    print(*problems, f"{len(order)} modules, {len(sources)} sources: {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
