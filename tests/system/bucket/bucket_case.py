"""A test with a bucket of its own: on the fake server, or on the real one whose port is in S3_TEST_PORT."""
import json
import os
import shutil
import subprocess
import time
from typing import Any
from unittest import mock

from tests.system.bucket.fake_s3 import FakeS3
from tests.system.bucket.s3_protocol import KEY_ID, SECRET, Bucket
from tests.system.support.admin import AdminConnection
from tests.system.support.commands import temporary_directory
from tests.system.support.node import PROMPT_RETENTION, Node
from tests.system.support.operating import Operating
from tests.system.support.processes import wait_for
from tests.system.support.templates import NodeTemplate, once

Finished = subprocess.CompletedProcess[str]
MARKER = "plaintext-marker"


class BucketCase(Operating):
    def open_bucket(self, prefix: str = "site", versioned: bool = False) -> None:
        if not (port := int(os.environ.get("S3_TEST_PORT", 0))):
            self.server = self.enterContext(FakeS3())
            port = self.server.server_port
        self.bucket = Bucket(port, "test-" + os.urandom(6).hex(), versioned)
        self.prefix, self.location = prefix + "/", f"s3://{self.bucket.name}/{prefix}"
        self.endpoint = f"http://127.0.0.1:{port}"
        variables = {name: text for name, text in os.environ.items() if not name.startswith("AWS_")}
        variables |= {"AWS_ENDPOINT_URL": self.endpoint, "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}
        self.enterContext(mock.patch.dict(os.environ, variables, clear=True))
        self.here = temporary_directory()
        self.addCleanup(shutil.rmtree, self.here)
        self.key = self.here / "backup.key"
        self.key.touch(0o600)
        self.key.write_text(f"signet-key-v1 {os.urandom(32).hex()}\n")

    def new_node(self, settings: dict[str, object] | None = None) -> Node:
        """It is not started."""
        node = Node({"storage.free_percent_min": 0, **(settings or {})}, variables=PROMPT_RETENTION)
        self.addCleanup(node.__exit__, None, None, None)
        return node

    @once
    def template_with_people(self) -> NodeTemplate:
        self.node = self.new_node().start()
        self.signet = self.node.signet
        self.meet()
        return NodeTemplate(self.node)

    def start_node(self, settings: dict[str, object] | None = None) -> None:
        """Starts a copy of the template, so a setting that only a new cluster reads has no effect."""
        template = self.template_with_people()
        self.node = self.new_node(settings)
        template.copy_to([self.node])
        self.signet = self.node.start().signet

    def attach(self, content: bytes, name: str = "file") -> dict[str, Any]:
        (self.here / name).write_bytes(content)
        return self.send("alice", "bob", "--file", self.here / name, "--privacy", "off")

    def try_backup(self, *words: object, node: Any = None) -> Finished:
        data = (node or self.node).data
        return self.signet("backup", self.location, "--data", data, "--passphrase-file", self.key, *words, check=False)

    def backup(self, *words: object, node: Any = None) -> dict[str, Any]:
        done = self.try_backup("--json", *words, node=node)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return json.loads(done.stdout)

    def try_verify(self, location: str = "") -> Finished:
        return self.signet("verify", location or self.location, "--key-file", self.key, check=False)

    def assert_intact(self, location: str = "") -> None:
        done = self.try_verify(location)
        self.assertEqual((done.returncode, done.stderr, done.stdout.splitlines()[-1:]), (0, "", ["verify OK"]))

    def assert_refused(self, done: Finished, code: int, words: str) -> None:
        self.assertIn(words, done.stderr)
        self.assertEqual(done.returncode, code, done.stderr)

    def metrics(self) -> str:
        connection = AdminConnection(self.node.data / "admin.sock")
        self.addCleanup(connection.close)
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()

    def listed(self) -> list[str]:
        lines = self.signet("bucket", "list", self.location, "--json").stdout.splitlines()
        return [json.loads(line)["file"] for line in lines]

    def stored(self, directory: str = "") -> dict[str, bytes]:
        """By name below the prefix."""
        found = {key.removeprefix(self.prefix): content for (key, _), content in self.bucket.contents().items()}
        return {name: content for name, content in found.items() if name.startswith(directory)}

    def expire_existing_backups(self) -> None:
        """The next backup deletes all that exist now."""
        due_ms = time.time() * 1000 + 1000
        self.order("retention", "set", "--backups", "1s", "--yes")
        wait_for("the TTL", lambda: self.node.status()["retention"]["sure_ms"] > due_ms)

    def restored_copy(self, location: str = "") -> Node:
        copy = self.new_node()
        self.signet("restore", location or self.location, "--data", copy.data, "--passphrase-file", self.key)
        return copy

    def restore_every_node(self, backup: object, keys_of: Any = None, stopped: Any = None) -> list[Finished]:
        """Deletes all disks of the cluster, and restores them.

        Only the node `keys_of` gets no new keys, and only the node `stopped` is not started.
        """
        for node in self.cluster.members:
            node.kill()
            shutil.rmtree(node.data)
        results = []
        for node in self.cluster.members:
            words = ["--data", node.data, "--name", node.name, "--passphrase-file", self.key, "--json"]
            results.append(self.signet("restore", backup, *words, *([] if node is keys_of else ["--new-keys"])))
            node.link_key = json.loads(results[-1].stdout)["link_key"]
            self.assertIn("verify OK", self.signet("verify", node.data).stdout)
        self.cluster.write()
        self.serving(*(node for node in self.cluster.members if node is not stopped))
        return results

    def fill_with_markers(self, large_bytes: int) -> tuple[int, bytes, bytes]:
        """A message, a bot's state and two files. Returns the large file's log index, and the contents of both."""
        self.deploy_diary(self.here)
        self.send("alice", "bob", MARKER, "--privacy", "off")
        self.send("alice", "diary", "before")
        self.wait_for_messages("alice", 1)
        large, small = MARKER.encode() + os.urandom(large_bytes), MARKER.encode() * 100
        index = self.attach(large, MARKER + ".txt")["index"]
        self.attach(small)
        return index, large, small

    def assert_markers_survive_a_disaster(self, files: list[bytes]) -> None:
        """The newest backup holds the keys of self.node."""
        self.assertFalse(any(MARKER.encode() in name.encode() + content for name, content in self.stored().items()))
        self.restore_every_node(self.location, keys_of=self.node)
        self.assertEqual(self.stored_inbox("bob")[0], MARKER)
        self.assertTrue(self.saved("bob") == sorted(files))
        self.send("alice", "diary", "later")
        wait_for("the bot's state", lambda: "later after before" in self.stored_inbox("alice"))
