"""Runs a restored copy beside the live cluster, with the same keys and settings. It expires its files, and must change nothing in the bucket."""
import copy
import random
import shutil
import time

from tools.chaos.chaos_cluster import CODES, Cluster, Node

from ..bucket import COPY_KEY_ID
from ..environment import Environment
from ..model import Finding
from ..setup import SCRUB_INTERVAL_S
from . import backup


class CopiedNode(Node):
    def environment(self) -> dict[str, str]:
        return super().environment() | {"AWS_ACCESS_KEY_ID": COPY_KEY_ID}


class CopiedCluster(Cluster):
    """Its nodes have addresses of their own, and do not know those of the originals."""

    def __init__(self, env: Environment, restore_words: list[object]) -> None:
        self.env, self.restore_words = env, restore_words
        schedule = {"location": env.bucket.backup_location, "interval_s": 2, "passphrase_file": str(env.backup_key)}
        super().__init__(len(env.cluster.nodes), env.cluster.settings | {"backup": schedule})

    def add_node(self, founder: bool = True) -> Node:
        original = self.env.cluster.nodes[len(self.nodes)]
        self.env.counts["nodes of restored copies"] += 1
        node = CopiedNode(
            self, original.name, 100 + self.env.counts["nodes of restored copies"] % 100, original.founder
        )
        node.link_key = original.link_key
        node.data.mkdir(mode=0o700)
        shutil.copytree(original.data / "keys", node.data / "keys")
        self.nodes.append(node)
        return node

    def found(self) -> None:
        self.id = self.env.cluster.id
        self.write()
        for node in self.nodes:
            done = self.env.try_command("restore", *self.restore_words, "--name", node.name, node=node)
            if done.returncode != 0:
                raise Finding("restore-fails", done.stderr)


def is_possible(env: Environment) -> bool:
    return env.uses_bucket


def use_copy(env: Environment, rng: random.Random, nodes: list[Node]) -> None:
    node = rng.choice(nodes)
    env.until("the copy is ready", lambda: all(each.status().get("ready") for each in nodes))
    # The files are counted before the rule for read messages can delete any.
    files_before = env.until("the copy reports its files", lambda: env.file_status(node))["count"]
    reader = copy.copy(env.offline_reader)
    reader.home = shutil.copytree(reader.home, node.cluster.directory / "reader")
    env.until("the copy serves an inbox with its files", lambda: reader.inbox("--from", 1, node=node)[0])
    done = reader.run_as_self("send", "--to", env.bob.permalink, "--file", __file__, node=node)
    if done.returncode == 0 and env.keeps_files_in_bucket():
        raise Finding("copy-accepts-files", "a restored copy has acknowledged a file that cannot be in the bucket")
    env.command("retention", "set", "--yes", "--read", "1s", "--unread", "1s", "--backups", "1s", node=node)
    done = env.try_command("backup", env.bucket.backup_location, "--passphrase-file", env.backup_key, node=node)
    if done.returncode != CODES["configuration"]:
        raise Finding("copy-not-refused", f"a backup of a restored copy exits with {done.returncode}: {done.stderr}")
    env.until("the copy has expired files", lambda: env.file_status(node).get("count", files_before) < files_before)
    time.sleep(SCRUB_INTERVAL_S + 1)  # the scrub finds objects that its log does not know


def run(env: Environment, rng: random.Random) -> None:
    env.until(
        "a file is acknowledged",
        lambda: env.send_direct("files", rng, reader=env.offline_reader, file=rng.randbytes(100_000)),
    )
    env.settle()
    words = backup.restore_words(env, backup.take(env, rng.choice(env.cluster.nodes), to_bucket=True))
    if env.keeps_files_in_bucket() and not env.bucket_status(env.any_node())["to_move"] and rng.random() < 0.5:
        words.append("--without-files")
    with CopiedCluster(env, words) as copied:
        use_copy(env, rng, copied.nodes)
