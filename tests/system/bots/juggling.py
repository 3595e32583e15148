"""People who talk with juggler.cpp and juggler.py on a node."""
import os
import pathlib

from tests.system.bots.cluster_bots import HERE
from tests.system.support.node import Node
from tests.system.support.talking import Talking
from tests.system.support.templates import NodeTemplate, once
from tests.system.support.visitors import batch

PROGRAMS = {
    "juggler": pathlib.Path(os.environ.get("SIGNET_BUILD", "."), "tests/system/bots/juggler"),
    "pyjuggler": HERE / "juggler.py",
}
COULD_NOT = '{"sentence":"This could not be done."}'


class Juggling(Talking):
    def deploy_both(self):
        self.bots = {
            name: bytes.fromhex(self.order("bot", "deploy", file)[-1]["identity"]) for name, file in PROGRAMS.items()
        }

    def start_with_both(self):
        """Starts a copy of a node on which both bots are deployed."""
        template, bots = self.template_with_both()
        self.node = self.enterContext(template.copy())
        self.signet, self.bots = self.node.signet, dict(bots)

    @once
    def template_with_both(self):
        with Node() as self.node:
            self.signet = self.node.signet
            self.deploy_both()
            return NodeTemplate(self.node), self.bots

    def person(self, bot="juggler"):
        """A function that sends texts, and gives so many answers."""
        client = self.attach(self.node)
        lane = client.lane(self.bots[bot])

        def says(*texts, answers=1):
            if texts:
                client.send(batch(client, lane, *map(str.encode, texts)))
            return [each["content"].decode() for each in client.messages(answers, 60)] if answers else None

        says.who = client.identity.permalink.hex()
        return says

    def shown(self, *words, **how):
        done = self.signet(*words, "--data", self.node.data, check=False, **how)
        return done.stdout + done.stderr
