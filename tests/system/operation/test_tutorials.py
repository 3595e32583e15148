"""Follows the README and every page of docs/learn/tutorials as a reader would, in one shell. Only the ports differ.

A block marked `sh` is run, and a block marked with a file name is saved. A block marked `text output` must match
what the block before it printed, where … stands for any text.
The C++ tutorial uses the installed SDK that SIGNET_SDK names, or else that of the build directory SIGNET_BUILD.
"""
import contextlib
import os
import pathlib
import re
import select
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from tests.system.support import browser
from tests.system.support.cluster import free_ports, wait_for
from tests.system.support.node import SOURCE, binary

TUTORIALS = SOURCE / "docs/learn/tutorials"
HEADING_OR_BLOCK = re.compile(r"^#+ ([^\n]+)$|^```(\w*)(?: (\S+))?\n(.*?)^```$", re.M | re.S)
BLOCK_TIMEOUT_S = 400
MQTT, WEBSOCKET = "1883", "8083"  # the defaults, which commands use without naming them
GATEWAY_MQTT, GATEWAY_HTTP = "1884", "8080"

# Runs chat.js without a browser: the three elements of the page, with a line of standard input for each click.
PAGE_IN_NODE = """
import { createInterface } from 'node:readline'
const elements = { log: { append: (text) => process.stdout.write(text) }, text: {}, send: {} }
globalThis.crypto ??= (await import('node:crypto')).webcrypto
globalThis.document = { getElementById: (id) => elements[id], addEventListener () {}, removeEventListener () {} }
globalThis.location = new URL(process.argv[1])
await import('./chat.js')
for await (const line of createInterface({ input: process.stdin })) {
  elements.text.value = line
  elements.send.onclick()
}
process.exit()
"""


def output_pattern(expected):
    """Whole lines, in this order. Other lines may come between them."""
    lines = (line for line in expected.splitlines() if line != "…")
    return "(?m)" + "(?s:.*?)".join("^" + ".*".join(map(re.escape, line.split("…"))) + "$" for line in lines)


class Reader:
    """A shell in a stand-in for a clone, whose tools/build prints the program under test."""

    def __init__(self, test, *pages):
        self.test = test
        self.root = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory(prefix="signet-tutorial-")))
        self.build = self.root / "clone/build-dev"
        self.make_clone()
        text = "".join(page.read_text() for page in pages)
        ports = sorted({MQTT, WEBSOCKET, GATEWAY_MQTT, GATEWAY_HTTP, *re.findall(r"127\.0\.0\.1:(\d+)", text)})
        self.ports = dict(zip(ports, map(str, free_ports(len(ports)))))
        self.steps = HEADING_OR_BLOCK.findall(self.with_free_ports(text))
        self.output = ""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SIGNET_")}
        environment.update(
            TMPDIR=str(self.root),
            SIGNET_HOME=str(self.root / "home"),
            SIGNET_NODE=f"mqtt://127.0.0.1:{self.ports[MQTT]}",
            no_proxy="localhost,127.0.0.1",
            npm_config_prefer_offline="true",
            npm_config_audit="false",
            npm_config_update_notifier="false",
        )
        self.shell = subprocess.Popen(
            ["bash", "-eu"],
            cwd=self.build.parent,
            env=environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        test.addCleanup(self.close)

    def make_clone(self):
        clone = self.build.parent
        self.build.mkdir(parents=True)
        (self.build / "signet").symlink_to(binary())
        for name in "bots", "clients":
            (clone / name).symlink_to(SOURCE / name)
        (clone / "tools").mkdir()
        (clone / "tools/build").write_text(f"#!/bin/sh\necho {shlex.quote(str(self.build / 'signet'))}\n")
        (clone / "tools/build").chmod(0o755)

    def with_free_ports(self, text):
        text = re.sub(rf"\b({'|'.join(self.ports)})\b", lambda port: self.ports[port[0]], text)
        gateway_ports = f"--gateway-mqtt {self.ports[GATEWAY_MQTT]} --gateway-http {self.ports[GATEWAY_HTTP]}"
        text = text.replace("signet dev --gateway ", f"signet dev --gateway {gateway_ports} ")
        text = text.replace("signet dev ", f"signet dev --mqtt {self.ports[MQTT]} --ws {self.ports[WEBSOCKET]} ")
        return re.sub(r"mosquitto_[ps]ub (?!-p )", rf"\g<0>-p {self.ports[MQTT]} ", text)

    def close(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.communicate()

    def run(self, commands):
        script, printed = self.root / "block.sh", self.root / "block.out"
        script.write_text(commands)
        print(f"source {shlex.quote(str(script))} </dev/null &>{shlex.quote(str(printed))}", file=self.shell.stdin)
        print("pwd", file=self.shell.stdin, flush=True)
        deadline = time.monotonic() + BLOCK_TIMEOUT_S
        while not select.select([self.shell.stdout], [], [], 0.2)[0]:
            if self.shell.poll() is not None or time.monotonic() > deadline:
                self.test.fail(f"these commands failed or did not end:\n{commands}\n{printed.read_text()}")
        directory = self.shell.stdout.readline().rstrip("\n")
        self.output = printed.read_text()
        self.test.assertTrue(directory, f"these commands failed:\n{commands}\n{self.output}")
        self.directory = pathlib.Path(directory)

    def follow(self, until=None):
        """Continues up to the heading that starts with `until`, or to the end."""
        while self.steps:
            heading, language, name, content = self.steps.pop(0)
            if until and heading.startswith(until):
                return
            if name == "output":
                self.test.assertRegex(self.output, output_pattern(content))
            elif name:
                (self.directory / name).write_text(content)
            elif language == "sh":
                if not content.startswith("tools/"):  # these build the project or run its tests
                    self.run(content)
            elif not heading:
                self.test.assertEqual(language, "text", f"this block would not be tested:\n{content}")
        self.test.assertIsNone(until, "the page has no such heading")


class ChatInBrowser:
    """One browser profile, whose tab is opened and closed."""

    def __init__(self, test, url):
        self.url = url
        self.page = test.enterContext(browser.Page("about:blank"))

    def open(self):
        self.page.session = None
        self.tab = self.page.ask("Target.createTarget", url=self.url)["targetId"]
        self.page.session = self.page.ask("Target.attachToTarget", targetId=self.tab, flatten=True)["sessionId"]

    def close(self):
        """Waits until the tab is gone: a page that is still running would take the next message."""
        self.page.session = None
        self.page.ask("Target.closeTarget", targetId=self.tab)
        wait_for("the tab to close", lambda: self.tab not in str(self.page.ask("Target.getTargets")))

    def send(self, text):
        self.page.run(f"document.getElementById('text').value = {text!r}; document.getElementById('send').click()")

    def shown(self):
        return self.page.run("document.getElementById('log')?.textContent ?? ''")


class ChatInNode:
    def __init__(self, test, url, app):
        self.test, self.url, self.app = test, url, app
        for path in re.findall(r'"\./(.+)"', (app / "index.html").read_text()):
            test.assertTrue((app / path).is_file(), f"the import map names {path}, which does not exist")
        # Node.js reads chat.js as a module only if the package says so.
        subprocess.run(["npm", "pkg", "set", "type=module"], cwd=app, check=True)

    def open(self):
        with open(self.app / "shown", "w") as shown:
            command = ["node", "--input-type=module", "--eval", PAGE_IN_NODE, self.url]
            self.process = subprocess.Popen(command, cwd=self.app, stdin=subprocess.PIPE, stdout=shown, text=True)
        self.test.enterContext(self.process)
        self.test.addCleanup(self.process.kill)

    def close(self):
        self.process.communicate(timeout=30)

    def send(self, text):
        print(text, file=self.process.stdin, flush=True)

    def shown(self):
        return (self.app / "shown").read_text()


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Tutorials(unittest.TestCase):
    def reader(self, page):
        return Reader(self, TUTORIALS / "README.md", TUTORIALS / page)

    def test_every_tutorial_has_a_test(self):
        for page in TUTORIALS.glob("*.md"):
            self.assertIn("test_" + page.stem.lower().replace("-", "_"), dir(self))

    def test_readme(self):
        Reader(self, SOURCE / "README.md").follow()

    def test_first_messages(self):
        self.reader("first-messages.md").follow()

    def test_python_actor(self):
        self.reader("python-actor.md").follow()

    def test_steps_guide(self):
        Reader(self, TUTORIALS / "README.md", SOURCE / "docs/bots/steps.md").follow(until="Steps")

    def test_http_actors_guide(self):
        reader = Reader(self, TUTORIALS / "README.md", SOURCE / "docs/bots/actors-http.md")
        reader.follow(until="Requests and queries")

    def test_workflow_guide(self):
        reader = Reader(self, TUTORIALS / "README.md", SOURCE / "docs/bots/workflows.md")
        reader.follow(until="Waits")
        (reader.directory / "test_shop.py").write_text(
            next(step[3] for step in reader.steps if step[2] == "test_shop.py")
        )
        reader.run(f"PYTHONPATH=$clone/bots/python {shlex.quote(sys.executable)} -B test_shop.py")

    def test_cpp_actor(self):
        reader = self.reader("cpp-actor.md")
        if sdk := os.environ.get("SIGNET_SDK"):
            for name in "include", "lib":
                (reader.build / name).symlink_to(pathlib.Path(sdk, name).resolve())
        elif build := os.environ.get("SIGNET_BUILD"):
            install = ["cmake", "--install", build, "--component", "sdk", "--prefix", reader.build]
            subprocess.run(install, check=True, stdout=subprocess.DEVNULL)
        else:
            self.skipTest("neither SIGNET_SDK nor SIGNET_BUILD is set")
        reader.follow()

    def test_cluster(self):
        self.reader("cluster.md").follow()

    def test_browser_app(self):
        reader = self.reader("browser-app.md")
        reader.follow(until="4. Send a message")
        url, port = re.search(r"Open (http://127\.0\.0\.1:(\d+)\S+)", reader.output).groups()
        wait_for("the web server", lambda: is_listening(int(port)))
        if browser.find():
            chat = ChatInBrowser(self, url)
        else:
            print("no browser is installed: chat.js runs under Node.js, and index.html is not loaded", file=sys.stderr)
            chat = ChatInNode(self, url, reader.directory / "app")

        def wait_until_shown(pattern):
            return wait_for(f"the page to show {pattern}", lambda: re.search(pattern, chat.shown()), 60)[0]

        chat.open()
        introduction = wait_until_shown("I am [0-9a-f]{64}")
        chat.send("Hello, Bob")
        wait_until_shown("me: Hello, Bob")
        reader.follow(until="5. Reply")
        chat.close()
        reader.follow(until="6. Clean up")
        chat.open()
        wait_until_shown(introduction + "\n[0-9a-f]{8}: Hello, browser")
        chat.close()
        reader.follow()


if __name__ == "__main__":
    unittest.main()
