"""The reference pages of the Python and TypeScript SDKs, for tools/reference."""
import ast
import pathlib
import re
import textwrap
from collections.abc import Iterator

BOTS = pathlib.Path(__file__).resolve().parents[1] / "bots"
Function = ast.FunctionDef | ast.AsyncFunctionDef


def comment_above(lines: list[str], node: ast.stmt) -> str:
    above = lines[node.lineno - 2].strip()
    return above.removeprefix("#: ") if above.startswith("#: ") else ""


def python_entry(signature: str, text: str | None) -> str:
    comment = "".join(f"# {line}".rstrip() + "\n" for line in (text or "").splitlines())
    return comment + signature


def python_function(function: Function) -> str:
    decorators = [ast.unparse(each) for each in function.decorator_list]
    result = ast.unparse(function.returns) if function.returns else "None"
    arguments = re.sub(r"^self(, )?", "", ast.unparse(function.args))
    signature = f": {result}" if "property" in decorators else f"({arguments}) -> {result}"
    return python_entry(function.name + signature, ast.get_docstring(function))


def python_attributes(body: list[ast.stmt], lines: list[str]) -> Iterator[str]:
    """The public ones that have a type annotation."""
    for node in body:
        if isinstance(node, ast.AnnAssign):
            name = ast.unparse(node.target).removeprefix("self.")
            if not name.startswith("_"):
                yield python_entry(f"{name}: {ast.unparse(node.annotation)}", comment_above(lines, node))


def python_members(of: ast.ClassDef, lines: list[str]) -> Iterator[str]:
    yield from python_attributes(of.body, lines)
    for node in of.body:
        if not isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) or any(
            isinstance(each, ast.Attribute) for each in node.decorator_list
        ):
            continue
        if node.name == "__init__" and of.name in ("Bot", "CallFailed", "World"):  # programs construct only these
            yield python_function(node).replace("__init__", of.name).removesuffix(" -> None")
        if node.name == "__init__":
            yield from python_attributes(node.body, lines)
        elif not node.name.startswith("_"):
            yield python_function(node)


def python_definition(file: pathlib.Path, name: str) -> Iterator[str]:
    source = file.read_text(encoding="utf-8")
    for node in ast.parse(source).body:
        if isinstance(node, ast.ClassDef) and node.name == name:
            bases = ", ".join(f"`{ast.unparse(each)}`" for each in node.bases)
            yield from filter(
                None, [bases and f"It extends {bases}.", " ".join((ast.get_docstring(node) or "").split())]
            )
            if members := "\n\n".join(python_members(node, source.splitlines())):
                yield f"```text\n{members}\n```"
        elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and node.name == name:
            yield f"```text\n{python_function(node)}\n```"
        elif isinstance(node, ast.Assign) and name in re.findall(r"\w+", ast.unparse(node.targets[0])):
            yield f"```text\n{ast.unparse(node)}\n```"


def python_page() -> Iterator[str]:
    yield "[Bots in Python](../bots/python.md) introduces the SDK, and the [guides](../bots.md) explain its behaviour."
    for package in "signet_bot", "signet_testing":
        directory = BOTS / "python" / package
        for node in ast.parse((directory / "__init__.py").read_text(encoding="utf-8")).body:
            if isinstance(node, ast.ImportFrom):
                for each in node.names:
                    yield f"## {package}.{each.name}"
                    yield from python_definition(directory / f"{node.module}.py", each.name)


COMMENT = r"(?: */\*\*(?:(?!\*/).)*\*/\n)?"


def typescript_members(body: str) -> Iterator[str]:
    """The formatter indents each member by two spaces, and ends its head with the brace that opens its body."""
    head = r"  (?![ #/*})\]]|private |\w+ #)[^\n]*(?:(?<=[(<,])\n(?:    [^\n]*\n)*  [)>][^\n]*)*"
    overloaded = None
    for comment, member in re.findall(rf"^({COMMENT})({head})", body, re.M | re.S):
        name, signature = re.split(r"[(<]", member)[0], re.sub(r" \{\}?$", "", member)
        if "@internal" not in comment and (signature == member or name != overloaded):
            yield comment + signature
        overloaded = name if signature == member else None


def typescript_definition(file: pathlib.Path, name: str) -> str:
    source = file.read_text(encoding="utf-8")
    definition = rf"^({COMMENT})export ((?:class|interface) {name}\b[^\n]*\{{(?:\}}|\n.*?^\}})|type {name}\b.*?)\n(?! )"
    found = re.search(definition, source, re.M | re.S)
    if not found:
        raise ValueError(f"{file} does not define {name}")
    head, _, body = found[2].partition("\n")
    if not head.startswith("class") or not body:
        return found[1] + found[2]
    members = "\n".join(typescript_members(body))
    return f"{found[1]}{head}\n{members}\n}}"


def typescript_page() -> Iterator[str]:
    yield "[Bots in TypeScript](../bots/typescript.md) introduces the SDK, and the [guides](../bots.md) explain its behaviour."
    for package, directory in ("signet-bot", BOTS / "typescript/src"), (
        "signet-bot/testing",
        BOTS / "typescript/src/testing",
    ):
        yield f"## {package}"
        index = (directory / "index.ts").read_text(encoding="utf-8")
        for names, module in re.findall(r"^export (?:type )?\{([^}]*)\} from '\./(.*)\.js'", index, re.M):
            for name in re.findall(r"(\w+)\s*(?:,|$)", names):
                yield f"### {name}"
                yield f"```text\n{textwrap.dedent(typescript_definition(directory / f'{module}.ts', name))}\n```"
