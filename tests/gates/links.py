#!/usr/bin/env python3
"""Checks that every relative link in the tracked Markdown files names a tracked file or directory, and an anchor that it has.
Pages and headings that other files cite, for example in errors and help texts, must exist too.

Usage: links.py SOURCE_DIR. Anchors are derived from headings as GitHub does it. Links to other sites are not fetched.
"""
import collections
import os
import pathlib
import posixpath
import re
import subprocess
import sys
import urllib.parse

FENCED_BLOCK = re.compile(r"^ *(`{3,}|~{3,})[^`\n]*\n.*?^ *\1[`~]* *$", re.M | re.S)
CODE_SPAN = re.compile(r"(?<!`)(`+)(?!`)(?:(?!\n\n).)+?(?<!`)\1(?!`)", re.S)
LINK = re.compile(
    r"""\]\(\s*(?:<([^>]+)>|((?:[^\s()]|\([^\s()]*\))+))  # [text](target)
      | ^\ *\[(?!\^)[^\]\n]+\]:\ +<?([^\s>]+)             # [name]: target
      | <\w[^<>]*\b(?:href|src)="([^"]+)"
    """,
    re.M | re.X,
)
CITATION = re.compile(r"(?:\b[Ss]ee ([A-Z][a-z ]+?) in )?(?<![\w/])(docs/[\w/-]+\.md)")


def list_files(root):
    if (root / ".git").exists():
        listed = subprocess.check_output(["git", "-C", root, "ls-files", "-z"], text=True).split("\0")
        return {path for path in listed if (root / path).is_file()}
    files = set()
    for directory, children, names in os.walk(root):
        children[:] = [name for name in children if name != "node_modules" and not name.startswith("build-")]
        files.update(pathlib.Path(directory, name).relative_to(root).as_posix() for name in names)
    return files


def blank_out(pattern, text):
    """Keeps the line numbers."""
    return pattern.sub(lambda found: "\n" * found[0].count("\n"), text)


def anchors_of(text):
    prose = blank_out(FENCED_BLOCK, text)
    anchors, seen = set(re.findall(r'<a (?:id|name)="([^"]+)"', prose)), collections.Counter()
    for heading in re.findall(r"^#{1,6} +(.+?)(?: +#+)? *$", prose, re.M):
        words = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading)
        anchor = re.sub(r"[^\w\- ]", "", words.lower()).replace(" ", "-")
        anchors.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1
    return anchors


def relative_links(text):
    prose = blank_out(CODE_SPAN, blank_out(FENCED_BLOCK, text))
    for found in LINK.finditer(prose):
        link = found[found.lastindex]
        if not re.match(r"[a-zA-Z][a-zA-Z0-9+.-]*:|//", link):
            yield prose.count("\n", 0, found.start()) + 1, link


def find_problems(pages, files):
    existing = files | {str(parent) for path in files for parent in pathlib.PurePosixPath(path).parents}
    anchors = {path: anchors_of(text) for path, text in pages.items()}
    for page, text in sorted(pages.items()):
        for line, link in relative_links(text):
            path, _, anchor = map(urllib.parse.unquote, link.partition("#"))
            target = posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page
            shown = target if target in files else posixpath.normpath(target + "/README.md")
            if target not in existing:
                yield f"{page}:{line}: {link}: {target} is not a tracked file or directory"
            elif anchor and anchor not in anchors.get(shown, ()):
                yield f"{page}:{line}: {link}: {target} has no anchor #{anchor}"


def find_wrong_citations(sources, pages):
    for path, text in sorted(sources.items()):
        for heading, page in CITATION.findall(re.sub(r'"\s*\n\s*"', "", text)):  # joins adjacent string literals
            if page not in pages:
                yield f"{path} cites {page}, which does not exist"
            elif heading and f"# {heading}\n" not in pages[page]:
                yield f'{path} cites "{heading}", which is not a heading of {page}'


def finds_planted_problems():
    citations = "See One in docs/a.md, see Two in docs/a.md, and docs/b.md"
    if len(list(find_wrong_citations({"a.cpp": citations}, {"docs/a.md": "## One\n"}))) != 2:
        return False
    good = "[a](b.md#11-a-title) [a](b.md#11-a-title-1) [a](..) [a](https://example.org/x) `[a](x)`\n```\n[a](x)\n```\n"
    bad = '[a](x.md) [a](b.md#comment) [a](#x) [`a`](../../b.md) ![a](x.png) <img src="x.png">\n[a]: x.md\n'
    other = "# 1.1 A `title`\n# 1.1 A title\n```sh\n# comment\n```\n"
    files = {"docs/a.md", "docs/b.md"}
    return [len(list(find_problems({"docs/a.md": text, "docs/b.md": other}, files))) for text in (good, bad)] == [0, 7]


def main():
    root = pathlib.Path(sys.argv[1])
    files = list_files(root)
    pages = {path: (root / path).read_text(encoding="utf-8") for path in files if path.endswith(".md")}
    problems = list(find_problems(pages, files))
    others = files - set(pages) - {"tests/gates/links.py"}
    problems += find_wrong_citations({path: (root / path).read_text(encoding="latin-1") for path in others}, pages)
    if not finds_planted_problems():
        problems.append("the check does not tell planted broken links from good ones")
    links = sum(1 for text in pages.values() for _ in relative_links(text))
    print(*problems, f"{len(pages)} pages, {links} links: {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
