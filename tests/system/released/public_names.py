"""The public names of this build, and the released ones in names.txt. Both are grouped by what they belong to."""
import json
import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
SOURCE = HERE.parents[2]
NAMES_FILE = HERE / "names.txt"
LINE_CHARACTERS = 120
Names = dict[str, list[str]]


def rows(text: str) -> list[list[str]]:
    """The cells of all table rows that begin with a name."""
    lines = re.findall(r"^\| (`.*) \|$", text, re.M)
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)] for line in lines]


def names(text: str) -> set[str]:
    return {name for row in rows(text) for name in re.findall(r"`(.*?)`", row[0])}


def find_in_sources(pattern: str, *globs: str) -> list[str]:
    return sorted(
        {name for glob in globs for file in SOURCE.glob(glob) for name in re.findall(pattern, file.read_text())}
    )


def current_names(pages: pathlib.Path) -> Names:
    """`pages` is the output directory of tools/reference."""
    page = {each.stem: each.read_text(encoding="utf-8") for each in pages.iterdir()}
    found = {}
    for section in page["cli"].split("\n## ")[1:]:
        options = sorted(name for name in names(section) if name.startswith("-"))
        found[section.partition("\n")[0]] = [flag for option in options for flag in option.split()[0].split(",")]
    gateway_api = json.loads((SOURCE / "gateway/http/openapi.json").read_text())
    return found | {
        "cluster.conf": sorted(names(page["configuration"])),
        "metrics": sorted(names(page["metrics"])),
        "error codes": sorted(names(page["errors"])),
        "topics": find_in_sources(r'"(signet/v1/\w+)"', "actors/**/*.?pp", "messages/**/*.?pp"),
        "admin routes": find_in_sources(r'(?:path = |get, )"(/\w+)"', "messages/admin/*", "actors/admin/routes.cpp"),
        "gateway routes": sorted(gateway_api["paths"]),
    }


def released_names() -> Names:
    found: Names = {}
    for line in NAMES_FILE.read_text().splitlines():
        if not line.startswith("#"):
            owner, _, listed = line.partition(":")
            found.setdefault(owner, []).extend(listed.split())
    return found


def add_released_names(current: Names) -> None:
    merged = released_names()
    for owner, listed in current.items():
        merged[owner] = list(dict.fromkeys([*merged.get(owner, ()), *listed]))
    lines = [line for line in NAMES_FILE.read_text().splitlines() if line.startswith("#")]
    for owner, listed in merged.items():
        lines.append(f"{owner}:")
        for name in listed:
            if len(lines[-1]) + len(name) >= LINE_CHARACTERS:
                lines.append(f"{owner}:")
            lines[-1] += f" {name}"
    NAMES_FILE.write_text("\n".join(lines) + "\n")
