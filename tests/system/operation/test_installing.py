"""Each way of getting Signet does the main job in an empty folder outside of the checkout. The packages: test_debian_packages.py."""
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.system.support.cluster import wait_for
from tests.system.support.node import SOURCE, Node

APP = """
import { Signet } from 'signet-client'
const me = await Signet.open({ url: process.argv[2], store: 'store' })
const answer = new Promise((resolve) => me.on('message', resolve))
await me.send(process.argv[3], 'installed')
console.log((await answer).text)
await me.close()
"""


class OutsideTheCheckout(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(tempfile.mkdtemp(prefix="signet-install-"))
        self.addCleanup(shutil.rmtree, self.work)
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("SIGNET_")}

    def do(self, *command):
        done = subprocess.run(command, cwd=self.work, env=self.env, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout[-3000:] + done.stderr[-3000:])
        return done.stdout

    def git_url(self):
        """Of a repository that holds the files of the checkout as they are now."""
        git = ["git", "--git-dir", self.work / "signet.git", "-c", "user.name=test", "-c", "user.email=test@localhost"]
        self.do(*git, "init", "--bare", "--initial-branch", "main")
        self.do(*git, "--work-tree", SOURCE, "add", "--all")
        self.do(*git, "--work-tree", SOURCE, "commit", "--no-gpg-sign", "--message", "the checkout")
        return f"file://{self.work}/signet.git"

    def bot_answers(self):
        self.do("cmake", "-G", "Ninja", "-S", "greeter", "-B", "build")
        self.do("cmake", "--build", "build", "--parallel", "2")
        self.do("ctest", "--test-dir", "build", "--no-tests=error")
        with Node() as node:
            node.signet("id", "new", "alice")
            node.signet("bot", "deploy", self.work / "build/greeter", "--data", node.data)
            node.signet("send", "--as", "alice", "--to", "greeter", "--node", node.url, "hello")
            wait_for(
                "an answer", lambda: "verified" in node.signet("inbox", "--as", "alice", "--node", node.url).stdout
            )


class Installing(OutsideTheCheckout):
    def test_cmake_install(self):
        prefix = self.work / "prefix"
        self.do("cmake", "--install", os.environ["SIGNET_BUILD"], "--prefix", prefix)
        self.env.update(PATH=f"{prefix}/bin:{self.env['PATH']}", SIGNET=f"{prefix}/bin/signet", HOME=str(self.work))
        self.assertTrue(self.do(SOURCE / "tools/demo").endswith("verify OK\n"))
        self.assertIn("inbox", (prefix / "share/man/man1/signet.1").read_text())
        self.assertIn(
            f'\nExecStart="{prefix}/bin/signet" node ', (prefix / "lib/systemd/system/signet@.service").read_text()
        )
        self.assertIn(
            f'\nExecStart="{prefix}/bin/signet" gateway run ',
            (prefix / "lib/systemd/system/signet-gateway.service").read_text(),
        )
        self.do("signet", "config", "check", prefix / "share/signet/cluster.conf")
        for typed, offered in (("cluster tr", "transfer"), ("token --reu", "--reusable")):
            for shell, script in {
                "bash": f". prefix/share/bash-completion/completions/signet; COMP_WORDS=(signet {typed}) COMP_CWORD=2; _signet; echo $COMPREPLY",
                "zsh": f"fpath=(prefix/share/zsh/site-functions); autoload _signet; compadd() print $@; words=(signet {typed}) CURRENT=3; _signet",
                "fish": f"source prefix/share/fish/vendor_completions.d/signet.fish; complete -C 'signet {typed}'",
            }.items():
                self.assertIn(offered, self.do(shell, "-c", script).split(), shell)
        self.do("signet", "new", "bot", "greeter")
        self.bot_answers()
        self.service_answers()

    def service_answers(self):
        self.do("signet", "new", "service", "shop")
        command = "signet", "bot", "run", "shop", "--mqtt", "0", "--http", "0"
        for _ in "first run", "restart":
            with subprocess.Popen(command, cwd=self.work, env=self.env, stdout=subprocess.PIPE, text=True) as run:
                try:
                    requests = itertools.islice((line for line in run.stdout if line.startswith("curl ")), 3)
                    _, status, count = [json.loads(self.do("sh", "-c", each)) for each in requests]
                    self.assertEqual((status, count), ({"paid": True}, {"count": 9}))
                finally:
                    run.terminate()
        self.do("python3", "-m", "unittest", "discover", "--start-directory", "shop")

    def test_npm(self):
        root, client = (
            json.loads((SOURCE / folder / "package.json").read_text()) for folder in (".", "clients/javascript")
        )
        for field in ("name", "version", "engines", "dependencies"):
            self.assertEqual(root[field], client[field])
        (self.work / "package.json").write_text("{}")
        self.do("npm", "install", "--no-audit", "--no-fund", "--prefer-offline", "git+" + self.git_url())
        self.assertTrue((self.work / "node_modules/signet-client/clients/javascript/examples/chat.js").is_file())
        (self.work / "app.mjs").write_text(APP)
        with Node(echo=True) as node:
            self.assertEqual(self.do("node", "app.mjs", node.url, node.bot().hex()), "installed\n")


class FromSource(OutsideTheCheckout):
    """This compiles the SDK again, so only `tools/test package` runs it."""

    def test_fetch_content(self):
        project = shutil.copytree(SOURCE / "bots/template", self.work / "greeter") / "CMakeLists.txt"
        fetch = f"include(FetchContent)\nFetchContent_Declare(Signet GIT_REPOSITORY {self.git_url()} GIT_TAG main OVERRIDE_FIND_PACKAGE)\n"
        project.write_text(project.read_text().replace("find_package(", fetch + "find_package("))
        self.env["SIGNET_BINARY"] = os.environ["SIGNET_BINARY"]
        self.bot_answers()


if __name__ == "__main__":
    unittest.main(defaultTest="Installing")
