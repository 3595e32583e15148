"""Bots that are directories: what is packed, where it is unpacked, and when that copy is removed."""
import os
import pathlib
import shutil
import subprocess
import unittest

from tests.system.bots.sandboxed import LANGUAGES, Node, Sandboxed, UnprivilegedNode, binary, wait_for

EVALUATOR = (LANGUAGES / "evaluator.py").read_text()
LIST_FILES = "import pathlib; answer = ' '.join(sorted(map(str, pathlib.Path().rglob('*'))))"
OWN_DIRECTORY = "import os; answer = os.getcwd()"
GREETER = """
import signet_bot
from greetings import greet

print("an import has printed this without a newline", end="", flush=True)
bot = signet_bot.Bot("plain")
bot.on("text")(lambda c: c.reply(greet(open("word.txt").read(), c.text)))
bot.run()
"""
MODULE = """
import { createInterface } from 'node:readline'
import shout from 'shout'

if (process.argv.includes('--describe')) console.log('{"name":"plain"}')
else
  for await (const line of createInterface({ input: process.stdin })) {
    const { id, message } = JSON.parse(line)
    console.log(JSON.stringify({ id, send: [{ text: shout(message.text) }] }))
  }
"""
IGNORE_FILES = (
    "**/*.pem",
    "*.pem\n!a/key.pem\n!/b",
    "/key.pem\nb/",
    "a/**\n!a/b/",
    "a/**/key.pem",
    "a/*/key.pem\n**/b/c",
    "a/\n!a/key.pem",
    "*\n!*/\n!*.txt",
    "**/\n",
    "a**m\nk?y.p[a-e]m\n/[!a]",
    "\\#x\n\\!x\n\\[x]\n# key.pem",
    "\ufeffkey.pem  \r\nx\\ \r\n",
    "[[:upper:]]*\n[]!]x\nlink/\n***/c",
)
IGNORE_TREE = ("key.pem", "b", "X.txt", "#x", "!x", "[x]", "x ", "a/key.pem", "a/x.txt", "a/b/key.pem", "a/b/c/key.pem")


class WithProject(Sandboxed):
    def write(self, files: dict[str, str], name: str = "project") -> pathlib.Path:
        for path, text in files.items():
            file = self.here / name / path
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        return self.here / name

    def write_greeter(self) -> pathlib.Path:
        library = "def greet(word, name): return f'{word}, {name}'"
        return self.write({"bot.py": GREETER, "vendor/greetings/__init__.py": library, "word.txt": "Hello"})


class Packing(WithProject):
    def setUp(self) -> None:
        self.start(Node())

    def test_python_with_the_module_a_vendored_package_and_a_data_file(self) -> None:
        project = self.write_greeter()
        self.deploy(project)
        says = self.person("plain")
        self.assertEqual(says("Ada"), ["Hello, Ada"])
        replay = ("replay", "--bot", "plain", "--user", says.who)
        self.write({"word.txt": "Welcome"})
        self.assertIn("1 turn, 0 differ", self.shown(*replay))
        self.assertIn("1 turn, 1 differ", self.shown(*replay, "--program", project))

    @unittest.skipUnless(shutil.which("node", path="/usr/bin:/usr/local/bin"), "needs Node.js")
    def test_javascript_with_a_linked_package_and_as_a_single_module(self) -> None:
        project = self.write(
            {
                "package.json": '{"type": "module", "main": "./dist/main.js"}',
                "dist/main.js": MODULE,
                "node_modules/.store/shout/index.js": "module.exports = (text) => text + '!'",
            }
        )
        (project / "node_modules/shout").symlink_to(project / "node_modules/.store/shout")
        self.deploy(project)
        shutil.rmtree(project)
        self.assertEqual(self.answer("hi"), "hi!")
        single = MODULE.replace("import shout from 'shout'", "const shout = (text) => text + '?'")
        self.deploy(self.write({"bot.mjs": single}) / "bot.mjs")
        self.assertEqual(self.answer("hi"), "hi?")

    def test_equal_contents_are_one_program_without_hidden_or_ignored_files_or_keys(self) -> None:
        files = {"bot": EVALUATOR, "data/a": "1", "data/.b": "2"}
        left_out = dict.fromkeys((".env", "data/__pycache__/a.pyc", "data/a.log", "data/raw/a"), "x")
        left_out |= dict.fromkeys(("data/.env", "data/.env.local", "data/prod.env"), "x")
        plain = self.write(files, "plain")
        cluttered = self.write(
            {**left_out, **dict(reversed(files.items())), ".signetignore": "*.log\ndata/raw/\n!.env"}
        )
        self.signet("id", "new", "alice", "--home", cluttered / "home")
        shutil.copytree(self.node.data, cluttered / "store", ignore=shutil.ignore_patterns("*.sock"))
        for project in (plain, cluttered):
            (project / "bot").chmod(0o755)
        self.assertEqual(self.deploy(plain), self.deploy(cluttered))
        self.assertEqual(self.answer(LIST_FILES), ".command bot data data/.b data/a")

    @unittest.skipUnless(shutil.which("git"), "needs git")
    def test_ignore_files_leave_out_what_git_ignores(self) -> None:
        files = {f"{n}/{name}": "" for n in range(len(IGNORE_FILES)) for name in IGNORE_TREE}
        rules = {f"{n}/": text for n, text in enumerate(IGNORE_FILES)} | {"": "x.txt", "1/a/b/": "!/key.pem"}
        for tool in "signet", "git":
            project = self.write(files | {f"{at}.{tool}ignore": text for at, text in rules.items()}, tool)
            (project / f"{len(IGNORE_FILES) - 1}/link").symlink_to("a")
        paths = [str(each.relative_to(project)) for each in project.rglob("*") if each.name != ".gitignore"]
        git = "git", "-C", project, "-c", "core.excludesFile=/dev/null"
        subprocess.run([*git, "init", "--quiet"], check=True)
        ignored = subprocess.check_output([*git, "check-ignore", "--stdin", "-z"], input="\0".join(paths), text=True)
        self.write({"bot": EVALUATOR}, "signet").joinpath("bot").chmod(0o755)
        self.deploy(self.here / "signet")
        deployed = self.answer("import glob; answer = '|'.join(glob.glob('[0-9]*/**', recursive=True)) + '|'")
        deployed = {each.rstrip("/") for each in deployed.split("|") if each and "/link/" not in each}
        self.assertEqual(deployed, set(paths) - set(ignored.split("\0")))

    def test_a_directory_that_cannot_be_deployed_is_refused_with_the_reason(self) -> None:
        def refusal(project: pathlib.Path) -> str:
            done = self.signet("bot", "deploy", project, "--data", self.node.data, check=False)
            self.assertNotEqual(done.returncode, 0)
            return done.stderr

        self.assertIn("has no entry point", refusal(self.write({"main.py": ""}, "nameless")))
        self.assertIn("build the bot first", refusal(self.write({"package.json": '{"main": "a.js"}'}, "unbuilt")))
        for name, source in (("one.py", "import helper"), ("one.ts", "")):
            self.assertIn("deploy the project's directory", refusal(self.write({name: source}, "single") / name))
        for start, cause in (("#!/bin/sh\r\n", "CRLF"), ("\ufeff#!/bin/sh\n", "byte order mark")):
            script = self.write({"bot": start}, cause.split()[0]) / "bot"
            script.chmod(0o755)
            self.assertIn(cause, refusal(script).split("/bot ")[1])
            self.assertIn(cause, refusal(script.parent).split("/bot ")[1])
        mistakes = "./a", "a/../b", "a//b", "conf\\a.ini", "conf\\*.ini", " a", "a # b", '"a"', "*.{a,b}", "[a", "~/a"
        for pattern in *mistakes, f"{self.here.resolve()}/mistaken/a/b":
            project = self.write({"bot.py": EVALUATOR, "a/.signetignore": f"# secrets\n{pattern}\n"}, "mistaken")
            self.assertIn(f"a/.signetignore: line 2: the pattern {pattern} ", refusal(project))
        project = self.write({"bot.py": EVALUATOR})
        extra = project / "extra"
        extra.symlink_to("../unbuilt")
        self.assertIn("extra is a symbolic link that leaves", refusal(project))
        extra.unlink()
        os.mkfifo(extra)
        self.assertIn("extra is not a regular file", refusal(project))
        extra.unlink()
        with extra.open("w") as sparse:
            sparse.truncate(65 << 20)
        self.assertIn("more than 64 MiB", refusal(project))

    def test_a_typescript_source_that_is_newer_than_the_build_causes_a_warning(self) -> None:
        names = ("dist/bot.js", "src/bot.ts", "dist/tsconfig.tsbuildinfo", "dist/bot.d.ts", "node_modules/a/a.ts")
        project = self.write({"bot.py": EVALUATOR, "tsconfig.json": "{}"})
        for seconds, name in enumerate(names):
            os.utime(self.write({name: ""}) / name, (seconds, seconds))
            warnings = self.signet("bot", "deploy", project, "--data", self.node.data).stderr
            self.assertEqual("src/bot.ts has changed since the last build" in warnings, name == "src/bot.ts", name)

    def test_bot_run_deploys_again_when_any_file_changes(self) -> None:
        command = [binary(), "bot", "run", self.write_greeter(), "--data", self.node.data]
        with subprocess.Popen(command, env=self.node.environment(), stdout=subprocess.DEVNULL) as run:
            try:
                bot = wait_for("the bot", lambda: self.order("bot", "list")[0])[0]
                self.bots = {"plain": bytes.fromhex(bot["bot"])}
                self.write({"word.txt": "Welcome"})
                wait_for("the new release", lambda: self.answer("Ada") == "Welcome, Ada")
            finally:
                run.terminate()


class Copies(WithProject):
    def check_lifetime(self, node: Node) -> None:
        self.start(node)
        self.deploy(self.write({"__main__.py": EVALUATOR, "data": "1"}))
        for change in ("open('data', 'w')", "open('new', 'w')", "import os; os.remove('data')", "open('..')"):
            self.assertEqual(self.answer(change), "PermissionError", change)
        first = pathlib.Path(self.answer(OWN_DIRECTORY))
        self.assertEqual(first.stat().st_mode & 0o007, 0)
        node.kill()
        node.start()
        second = pathlib.Path(self.answer(OWN_DIRECTORY))
        wait_for("the removal of the killed node's copy", lambda: not first.exists())
        self.assertTrue(second.exists())
        node.stop()
        self.assertFalse(second.exists())

    def test_a_copy_is_private_read_only_and_removed(self) -> None:
        self.check_lifetime(Node())

    def test_the_same_holds_without_root(self) -> None:
        self.check_lifetime(UnprivilegedNode())

    def test_a_restored_and_encrypted_store_runs_the_bot_from_memory(self) -> None:
        self.start(Node())
        self.deploy(self.write({"__main__.py": EVALUATOR}))
        self.node.stop()
        self.signet("backup", "--data", self.node.data, "node.backup", "--keys-kept-elsewhere")
        (self.here / "restored").mkdir(mode=0o700)
        shutil.copytree(self.node.data / "keys", self.here / "restored/keys")
        self.signet("restore", "node.backup", "--data", "restored")
        self.node.data = self.here / "restored"
        self.signet("encryption", "new-key", "disk.key")
        self.signet("encryption", "on", "--data", self.node.data, "--key-file", "disk.key")
        self.node.settings["storage.key_file"] = self.here / "disk.key"
        self.node.start()
        kind = subprocess.check_output(["stat", "--file-system", "--format=%T", self.answer(OWN_DIRECTORY)], text=True)
        self.assertEqual(kind, "tmpfs\n")
        self.node.stop()


if __name__ == "__main__":
    unittest.main()
