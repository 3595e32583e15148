"""Templates: a test prepares a node or a cluster once, and each of its cases starts a copy of its own.

Starting a copy is cheaper than creating identities and deploying bots again, and no case can affect another.
"""
import atexit
import copy
import functools
import shutil

from tests.system.support.cluster import Cluster
from tests.system.support.commands import temporary_directory
from tests.system.support.node import Node


def once(method):
    """A method that runs in the first case that calls it with these arguments. Later cases get the same result."""
    results = {}

    @functools.wraps(method)
    def cached(self, *arguments):
        if arguments not in results:
            results[arguments] = method(self, *arguments)
        return results[arguments]

    return cached


class Template:
    """Stops the nodes, and keeps their data directories and the identity home until the process ends."""

    def __init__(self, nodes):
        self.directory = temporary_directory()
        atexit.register(shutil.rmtree, self.directory)
        for number, node in enumerate(nodes):
            assert node.stop() == 0, node.words()
            shutil.copytree(node.data, self.directory / str(number))
        shutil.copytree(nodes[0].home, self.directory / "home")

    def copy_to(self, nodes):
        for number, node in enumerate(nodes):
            shutil.copytree(self.directory / str(number), node.data)
        shutil.copytree(self.directory / "home", nodes[0].home, dirs_exist_ok=True)


class NodeTemplate(Template):
    def __init__(self, node):
        super().__init__([node])
        self.original = node

    def copy(self):
        """A new Node, which is not started."""
        node = Node(dict(self.original.settings), self.original.echo, variables=self.original.variables)
        self.copy_to([node])
        return node


class ClusterTemplate(Template):
    def __init__(self, cluster):
        super().__init__(cluster.members)
        self.original = cluster

    def copy(self):
        """A new Cluster, which is not started. It has the id and the keys of the original, and other ports."""
        return ClusterCopy(self)


class ClusterCopy(Cluster):
    def __init__(self, template):
        original = template.original
        names = [each.name for each in original.members]
        super().__init__(names, copy.deepcopy(original.settings), variables=original.variables)
        self.template, self.id = template, original.id

    def found(self):
        self.template.copy_to(self.members)
        for each in self.members:
            original = self.template.original[each.name]
            each.link_key, each.node_key = original.link_key, original.node_key
        self.write()
