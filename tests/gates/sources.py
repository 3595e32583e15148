#!/usr/bin/env python3
"""Checks that a complete build has compiled every C and C++ source. Usage: sources.py SOURCE_DIR BUILD_DIR"""
import json
import pathlib
import re
import shlex
import subprocess
import sys

# These are compiled against the installed SDK, outside CMake or on request. Each is listed with the file that builds it.
BUILT_ELSEWHERE = {
    "bots/template/greeter.cpp": "bots/template/CMakeLists.txt",
    "bots/template/greeter_test.cpp": "bots/template/CMakeLists.txt",
    "clients/cpp/examples/hello.cpp": "clients/cpp/examples/CMakeLists.txt",
    "tests/system/bots/package/greeter.cpp": "tests/system/bots/package/CMakeLists.txt",
    "tests/system/bots/package/greeter_test.cpp": "tests/system/bots/package/CMakeLists.txt",
    "tests/system/bots/upgrade/transfer.cpp": "tests/system/bots/upgrade/test_suspended.py",
    "tests/system/cpp_client/programs/many_identities/main.cpp": "tests/system/cpp_client/programs/CMakeLists.txt",
    "tools/bench/alarms.cpp": "tools/bench/CMakeLists.txt",
    "tools/bench/commit_probe.cpp": "tools/bench/CMakeLists.txt",
    "tools/bench/comparison/mirrors/mirror.cpp": "tools/bench/CMakeLists.txt",
    "tools/bench/gateway_load.cpp": "tools/bench/gateway",
    "tools/bench/topic_readers/main.cpp": "tools/bench/topics",
    "tools/bench/jetstream_load/main.cpp": "tools/bench/comparison/clusters.py",
    "tools/bench/slow_flushes/main.cpp": "tools/bench/comparison/slow_flushes.py",
}


def list_sources(root):
    if (root / ".git").exists():
        listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.c", "*.cpp"]
        names = subprocess.check_output(listing, cwd=root, text=True).splitlines()
        return {name for name in names if (root / name).exists()}
    found = (path.relative_to(root) for pattern in ("*.c", "*.cpp") for path in root.rglob(pattern))
    return {str(path) for path in found if not path.parts[0].startswith("build") and "node_modules" not in path.parts}


def list_compiled(build):
    """A target that the default build leaves out has a compile command, but no object file."""
    compiled = set()
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        if pathlib.Path(entry["directory"], words[words.index("-o") + 1]).exists():
            source = pathlib.Path(entry["file"])
            included = re.findall(r'#include "(.*)"', source.read_text()) if source.parent.name == "Unity" else []
            compiled.update(pathlib.Path(each).resolve() for each in (source, *included))
    return compiled


def is_named_by(source, builder):
    path = pathlib.Path(source)
    return (path.parent.name if path.name == "main.cpp" else path.name) in builder.read_text()


def find_problems(root, sources, compiled):
    problems = [
        f"{source}: no target builds it; add it to a CMakeLists.txt, or delete it"
        for source in sorted(sources - BUILT_ELSEWHERE.keys())
        if root / source not in compiled
    ]
    return problems + [
        f"{source}: {builder} no longer builds it; correct BUILT_ELSEWHERE"
        for source, builder in BUILT_ELSEWHERE.items()
        if source not in sources or not is_named_by(source, root / builder)
    ]


def main():
    root, build = (pathlib.Path(each).resolve() for each in sys.argv[1:])
    sources, compiled = list_sources(root), list_compiled(build)
    problems = find_problems(root, sources, compiled)
    if not problems and len(find_problems(root, sources | {"bots/sdk/planted.cpp"}, compiled)) != 1:
        problems.append("a planted source that no target builds was not found")
    print(*problems, f"{len(sources)} sources: {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
