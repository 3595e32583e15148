"""People and operators who type commands, for tests that have self.signet and self.node."""
import json
import shutil
import subprocess
import sys

from tests.system.support.node import SOURCE
from tests.system.support.visitors import Visited

DIARY = """
import signet_bot
bot = signet_bot.Bot("diary", version="1")
@bot.on("text")
def note(c):
    if "fail" in c.text:
        raise signet_bot.Error(c.text)
    c.reply(f"{c.text} after {c.state}")
    c.state = c.text
bot.run()
"""


def lines(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


class Talking(Visited):
    def talk(self, *words):
        return lines(self.signet(*words, "--node", self.node.url, "--json"))

    def order(self, *words):
        return lines(self.signet(*words, "--data", self.node.data, "--json"))

    def send(self, author, to, *words):
        return self.talk("send", "--as", author, "--to", to, *words)[-1]

    def inbox(self, who):
        return [
            "gone" if each.get("gone") else each.get("text", each["type"])
            for each in self.talk("inbox", "--as", who, "--from", 1)
        ]

    def deploy_diary(self, here):
        self.deploy_python(here, "diary", DIARY)

    def deploy_python(self, here, name, source):
        shutil.copytree(SOURCE / "bots/python", here / "bot")
        (here / "bot/__main__.py").write_text(source)
        subprocess.run(
            [sys.executable, "-m", "zipapp", "bot", "-p", "/usr/bin/python3", "-o", name], cwd=here, check=True
        )
        self.order("bot", "deploy", f"./{name}")

    def meet(self):
        for who in ("alice", "bob", "him"):
            self.signet("id", "new", who)
            self.talk("id", "publish", who)
