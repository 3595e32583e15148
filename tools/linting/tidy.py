"""Runs clang-tidy on C++ files, and remembers the clean results by content.

A result is reused while the tool, its configuration and every file that it has read are unchanged. The cache is in
~/.cache/signet/tidy, and all clones share it.
"""
import collections
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile

TOOL = "clang-tidy-22"
FLAGS = [
    "-std=c++23",
    "-w",
    "-DSIGNET_TEST_HOOKS=1",
    '-DSIGNET_VERSION=""',
    '-DSIGNET_SOURCE_DIR=""',
    "-DSPDLOG_COMPILED_LIB",
    "-DSPDLOG_FMT_EXTERNAL",
    "-I.",
    "-Icmake/include",
    "-Ibots/sdk",
    "-Ibots/testing",
    "-Iclients/cpp",
]


def unity_files_of(build: str) -> dict[str, str]:
    """Maps each source that the build compiles together with others to the file that includes them."""
    commands = json.loads(pathlib.Path(build, "compile_commands.json").read_text())
    return {
        os.path.relpath(source): each["file"]
        for each in commands
        if "/Unity/" in each["file"]
        for source in re.findall(r'#include "(.*)"', pathlib.Path(each["file"]).read_text())
    }


def units_of(files: list[str], build: str) -> list[list[str]]:
    """Files that the build compiles as one are read as one, because most of the time goes into library headers.

    Any other file is read with the sources of its directory. Only in the directories of tests do names conflict.
    """
    unity_files = unity_files_of(build)
    of_directory = {os.path.dirname(source): unit for source, unit in sorted(unity_files.items())}
    units = collections.defaultdict(list)
    for file in files:
        directory = os.path.dirname(file)
        is_test = file.startswith(("tests/unit/", "tests/fuzz/"))
        units[unity_files.get(file, file if is_test else of_directory.get(directory, directory))].append(file)
    return sorted(units.values(), key=len, reverse=True)


@functools.cache
def hash_of_file(path: str) -> str:
    try:
        return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()
    except FileNotFoundError:
        return ""


@functools.cache
def tool_version() -> str:
    return subprocess.check_output([TOOL, "--version"], text=True).partition("Host CPU")[0]


def flags_for(build: str) -> list[str]:
    """The paths are relative, so that the results hold for other clones."""
    build = os.path.relpath(build)
    schemas = sorted(pathlib.Path(build).glob("**/*.schemas"))
    generated = [f"-I{build}", f"-I{build}/schema", f"-I{build}/schema/bots/sdk"]
    libgcc = subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)
    standard_library = f"--gcc-install-dir={os.path.dirname(libgcc)}"
    return [*FLAGS, standard_library, *generated, *(f"-isystem{each}" for each in schemas)]


def record_for(sources: list[str], flags: list[str]) -> pathlib.Path:
    """The file that lists what the last clean run on these sources has read."""
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "signet/tidy")
    key = json.dumps([tool_version(), hash_of_file(".clang-tidy"), sources, flags])
    return cache / hashlib.sha256(key.encode()).hexdigest()


def is_current(record: pathlib.Path) -> bool:
    try:
        return all(hash_of_file(path) == known for path, known in json.loads(record.read_text()).items())
    except (FileNotFoundError, ValueError):
        return False


def passes(sources: list[str], flags: list[str]) -> bool:
    """Prints the findings, if there are any."""
    record = record_for(sources, flags)
    if is_current(record):
        return True
    with tempfile.TemporaryDirectory() as scratch:
        unit, dependencies = pathlib.Path(scratch, "unit.cpp"), pathlib.Path(scratch, "unit.d")
        unit.write_text("".join(f'#include "{source}"\n' for source in sources))
        began_ns = unit.stat().st_mtime_ns
        options = ["--quiet", "--config-file=.clang-tidy", "--header-filter=" + "|".join(sources)]
        command = [TOOL, *options, str(unit), "--", *flags, f"-Wp,-MD,{dependencies}"]
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode != 0:
            print(done.stdout + done.stderr, flush=True)
            return False
        listed = shlex.split(dependencies.read_text().replace("\\\n", " "))[1:]
    read = [path for path in listed if path != str(unit)]
    if all(os.stat(path).st_mtime_ns <= began_ns for path in read):  # nobody has edited them during the run
        record.parent.mkdir(parents=True, exist_ok=True)
        record.write_text(json.dumps({path: hash_of_file(path) for path in read}))
    return True
