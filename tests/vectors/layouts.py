"""docs/reference/layouts.md names every field where the compiler of the schemas puts it. Usage: layouts.py CAPNP; prints the lines that it lacks."""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def lines(schema):
    text = subprocess.check_output(
        [sys.argv[1], "compile", "-ocapnp", f"messages/schema/{schema}.capnp"], cwd=ROOT, text=True
    )
    text = re.sub(r"^  (struct .*?)^  }\n", r"}\n\1", text, flags=re.S | re.M)  # one that stands last within another
    for name, size, pointers, body in re.findall(
        r"^struct (\w+) \S+ {  # (\d+) bytes, (\d+) ptrs(.*?)^}", text, re.S | re.M
    ):
        data, pointed = [f"{int(at) // 8} *which* UInt16" for at in re.findall(r"tag bits \[(\d+)", body)], []
        for field, kind, where, at, tag in re.findall(
            r"(\w+) @\d+ :(.*?);  # (bits|ptr)\[(\d+).*?(?:union tag = (\d+))?$", body, re.M
        ):
            said = f"`{field}` {kind}" + (f" (which {tag})" if tag else "")
            if where == "ptr":
                pointed.append(f"{at} {said}")
            else:
                data.append(said if kind == "Void" else f"{int(at) // 8} {said}")
        yield f"| {name} | {int(size) // 8}, {pointers} | {' · '.join(data)} | {' · '.join(pointed)} |"
    for name, body in re.findall(r"^enum (\w+) (.*?)^}", text, re.S | re.M):
        yield f"| {name} | UInt16 | " + " · ".join(
            f"`{word}` = {number}" for word, number in re.findall(r"(\w+) @(\d+);", body)
        ) + " | |"


expected = [line for schema in ("message", "identity", "session") for line in lines(schema)]
missing = [line for line in expected if line not in (ROOT / "docs/reference/layouts.md").read_text()]
print("\n".join(missing))
sys.exit(bool(missing) or len(expected) < 15)
