"""What the tests of files share."""
import random

from tests.system.client.signet_client.client import DESKS, ROLES
from tests.system.client.signet_client.files import File
from tests.system.support.cluster import Cluster
from tests.system.support.talking import Talking


def on_disk(node):
    return sorted(each.name for each in node.data.glob("files/*"))


class Filing(Talking):
    def three_nodes(self, **storage):
        self.cluster = self.enterContext(Cluster("abc", {"storage": storage}))
        self.signet, self.node = self.cluster.signet, self.cluster.leader()
        return self.node, *self.cluster.followers()

    def person(self, at=None, again=None):
        client = self.attach(at or self.node, again and again.identity, ROLES + DESKS)
        client.who = client.identity.permalink
        return client

    def file_of(self, client, size=50_000):
        return File(client.who, random.Random(size).randbytes(size))

    def sent_file(self, author, to, size=50_000):
        file = self.file_of(author, size).upload(author)
        self.assertEqual(file.send(author, to.who), "accepted")
        return file
