"""A test with a bucket of its own: on the fake server, or on the real one whose port is in S3_TEST_PORT."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time
from typing import Any
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from commands import temporary_directory
from fake_s3 import FakeS3
from node import Node
from operating import Operating
from processes import wait_for
from s3_protocol import KEY_ID, SECRET, Bucket

Finished = subprocess.CompletedProcess[str]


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
        node = Node({"storage.free_percent_min": 0, **(settings or {})})
        self.addCleanup(node.__exit__, None, None, None)
        return node

    def start_node(self, settings: dict[str, object] | None = None) -> None:
        self.node = self.new_node(settings).start()
        self.signet = self.node.signet
        wait_for("feature level 3", lambda: self.node.status()["replica"]["level"] >= 3)
        self.meet()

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
        wait_for("the TTL", lambda: self.order("retention", "show")[0]["sure_ms"] > due_ms)

    def restored_copy(self, location: str = "") -> Node:
        copy = self.new_node()
        self.signet("restore", location or self.location, "--data", copy.data, "--passphrase-file", self.key)
        return copy
