"""People and operators who type commands, for tests that have self.signet and self.node."""
import json
import shutil
import subprocess
import sys

from tests.system.client.signet_client import capnp, envelope
from tests.system.support.node import SOURCE
from tests.system.support.processes import wait_for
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

    def permalink_of(self, who):
        """Of an identity in the home of self.node."""
        version = capnp.decode(envelope.VERSION, (self.node.home / "identities" / who / "v1").read_bytes())
        return envelope.H("identity", version["body"]).hex()

    def member_entry(self, who):
        permalink = self.permalink_of(who)
        return next(each for each in self.node.admin("/roster", "list") if each["who"] == permalink)

    def inbox_size(self, who):
        """The number of messages that this person has been sent, including deleted ones."""
        return self.member_entry(who)["inbox_messages"]

    def inbox(self, who, *words):
        """Reads until nothing has arrived for a second, so it also shows messages that were still on their way."""
        return [
            "gone" if each.get("gone") else each.get("text", each["type"])
            for each in self.talk("inbox", "--as", who, "--from", 1, *words)
        ]

    def stored_inbox(self, who):
        """Reads exactly the messages that self.node has stored by now, which saves the second that `inbox` waits."""
        size = self.inbox_size(who)
        return self.inbox(who, "--limit", size, "--wait", 60) if size else []

    def wait_for_messages(self, who, count, timeout=60):
        wait_for(f"{count} messages for {who}", lambda: self.inbox_size(who) >= count, timeout)

    def wait_for_pruning(self, node=None):
        """Until retention has swept all that is in the log now, and the snapshot of `node` includes it."""
        end = self.node.status()["replica"]["applied_index"]
        self.attach(self.node, topics=()).disconnect()  # so that a later record exists

        def is_pruned():
            said = (node or self.node).status()
            return said and min(said["retention"]["folded_up_to"], said["replica"]["beginning_index"]) > end

        wait_for("pruning", is_pruned, 60)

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
