"""Compiles the module signet_bot, and writes it as initializers of `python_file` for python_packaging.cpp.

usage: embed_python_module.py OUTPUT ROOT SOURCE...
"""
import base64
import importlib.util
import pathlib
import py_compile
import sys
import tempfile
import zlib


def compile_source(source: pathlib.Path, path: str) -> bytes:
    """Python checks such a file by the hash of its source, because an archive records no times."""
    with tempfile.TemporaryDirectory() as directory:
        compiled = pathlib.Path(directory, "compiled")
        checked = py_compile.PycInvalidationMode.CHECKED_HASH
        py_compile.compile(str(source), str(compiled), path, doraise=True, invalidation_mode=checked)
        return compiled.read_bytes()


def pack(content: bytes) -> str:
    return base64.b64encode(zlib.compress(content, 9)).decode()


def as_string_view(content: bytes) -> str:
    return '{"' + "".join(f"\\{byte:o}" for byte in content) + f'", {len(content)}}}'


def as_initializer(root: pathlib.Path, source: pathlib.Path) -> str:
    path = str(source.relative_to(root))
    name = path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    text, bytecode = source.read_bytes(), compile_source(source, path)
    script_entry = f"{name!r}: {(path, pack(text), pack(bytecode))!r}"
    fields = path.encode(), text, importlib.util.cache_from_source(path).encode(), bytecode, script_entry.encode()
    return "{" + ",\n".join(map(as_string_view, fields)) + "},\n"


if __name__ == "__main__":
    output, root, *sources = map(pathlib.Path, sys.argv[1:])
    output.write_text("".join(as_initializer(root, each) for each in sources))
