"""An operator and three people at a cluster, with the steps that the tests of data safety share."""
import os
import re
import shutil
import sys
import tempfile

from tests.system.support.cluster import Cluster, wait_for, wait_until_live
from tests.system.support.node import PROMPT_RETENTION
from tests.system.support.talking import Talking
from tests.system.support.templates import ClusterTemplate, once


def flip(file, at):
    with open(file, "r+b") as it:
        os.pwrite(it.fileno(), bytes([os.pread(it.fileno(), 1, at)[0] ^ 1]), at)


def flip_record(node, index):
    """One bit of this log record, in each copy of its page."""
    file = node.data / "data.mdb"
    for row in re.finditer(re.escape((10).to_bytes(2, sys.byteorder) + index.to_bytes(10, "big")), file.read_bytes()):
        flip(file, row.end() + 40)


def whole_files(node):
    return sorted(each for each in node.data.glob("files/*") if not each.suffix)


class Operating(Talking):
    def found(self, names, prepare=None, **storage):
        """Starts a cluster in which the people have met. All plain clusters of one node are copies of one template."""
        if names == "a" and not prepare and not storage:
            return self.operate(self.single_node_template().copy())
        return self.found_new(names, prepare, **storage)

    def found_new(self, names, prepare=None, **storage):
        self.cluster = Cluster(names, {"storage": {"free_percent_min": 0, **storage}}, variables=PROMPT_RETENTION)
        if prepare:
            prepare(self.cluster)
        self.operate(self.cluster)
        self.meet()
        return self.cluster.members

    @once
    def single_node_template(self):
        self.found_new("a")
        return ClusterTemplate(self.cluster)

    def found_with_bot(self, program):
        """Starts a copy of a single node on which the program is deployed. Returns the output of the deployment."""
        template, deployed = self.template_with_bot(program)
        self.operate(template.copy())
        return deployed

    @once
    def template_with_bot(self, program):
        self.found_new("a")
        (deployed,) = self.order("bot", "deploy", program)
        return ClusterTemplate(self.cluster), deployed

    def operate(self, cluster):
        """Starts the cluster, to which all steps then refer."""
        self.cluster = self.enterContext(cluster)
        self.signet, self.node, self.here = self.cluster.signet, self.cluster["a"], self.cluster.directory
        self.serving(*self.cluster.members)
        return self.cluster.members

    def serving(self, *nodes):
        for node in nodes:
            if not node.running():
                node.start()
        wait_until_live("ready nodes", nodes, "ready")

    def try_talk(self, *words):
        return self.signet(*words, "--node", self.node.url, check=False)

    def try_order(self, *words):
        return self.signet(*words, "--data", self.node.data, check=False)

    def send_file(self, author, to, *words, size=100_000):
        """Returns its contents, once every running node has it."""
        before, content = len(whole_files(self.node)), os.urandom(size)
        (self.here / "file").write_bytes(content)
        self.send(author, to, "--file", self.here / "file", *words)
        wait_for(
            "its copies",
            lambda: all(len(whole_files(each)) > before for each in self.cluster.members if each.running()),
        )
        return content

    def saved(self, who):
        """The contents of the files that this person can fetch."""
        into = self.here / tempfile.mkdtemp(dir=self.here)
        self.try_talk("inbox", "--as", who, "--from", 1, "--save", into)
        return sorted(each.read_bytes() for each in into.glob("[!.]*"))

    def restore(self, backup, *words, keep=("keys",)):
        """Into the directory of self.node, which is stopped."""
        if self.node.running():
            self.node.stop()
        for each in self.node.data.iterdir():
            if each.name not in keep:
                shutil.rmtree(each) if each.is_dir() else each.unlink()
        return self.try_order("restore", backup, *words)
