"""Mistakes of an operator that restore, backup, status and doctor must report."""
import json
import shutil
import unittest
from typing import Any

from tests.system.bucket.fake_s3 import error
from tests.system.bucket.file_bucket_case import FileBucketCase, wait_for


class ClusterSecret(FileBucketCase):
    def urgent_problems(self) -> str:
        return "\n".join(each["what"] for each in self.node.status()["problems"] if each["urgent"])

    def test_new_keys_keep_the_secret_and_its_absence_is_reported(self) -> None:
        self.open_bucket()
        self.found("ab")
        self.deploy_diary(self.here)
        with_secret = self.backup("--with-keys")["file"]
        unencrypted = self.order("backup", self.here / "plain.backup", "--keys-kept-elsewhere")[0]["file"]

        self.assertIn("cluster.seed", self.restore_every_node(unencrypted)[-1].stderr)
        wait_for("the problem", lambda: "lacks the cluster secret" in self.urgent_problems())
        wait_for("the restore event", lambda: self.node.events("restore"))
        self.order("bucket", "take-over", self.location, "--yes")
        self.expire_existing_backups()
        done = self.try_backup("--with-keys", "--json")
        self.assert_refused(done, 1, "no older backup was deleted")
        self.assertTrue(json.loads(done.stdout)["cluster_secret_missing"])
        self.assertIn(with_secret, self.listed())

        self.assertNotIn("cluster.seed", self.restore_every_node(with_secret)[-1].stderr)
        (self.cluster.home / "clusters.json").unlink()  # the node keys are new
        self.send("alice", "diary", "again")
        self.assertTrue(self.inbox("alice", "--limit", 1, "--wait", 60))
        self.assertNotIn("cluster secret", self.urgent_problems())

    def test_the_new_secret_of_a_single_node_does_not_count(self) -> None:
        self.open_bucket()
        self.start_node()
        self.deploy_diary(self.node.directory)
        self.backup()
        saved_keys = self.node.data / "keys"
        self.node = self.new_node()
        self.order("restore", self.location, "--passphrase-file", self.key, "--new-keys")
        (self.node.data / "keys/cluster.seed").unlink()
        self.node.start()
        done = self.try_order("backup", self.here, "--with-keys", "--passphrase-file", self.key)
        self.assert_refused(done, 1, "without the cluster secret. This node lacks it")
        self.assertIn("bot diary cannot run, because this node has another cluster secret", self.urgent_problems())
        self.node.stop()
        shutil.copy(saved_keys / "cluster.seed", self.node.data / "keys")
        self.node.start()
        self.assertNotIn("cluster secret", self.urgent_problems())


class Takeover(FileBucketCase):
    def test_it_lasts_when_a_restored_node_first_starts_afterwards(self) -> None:
        self.open_bucket()
        self.found("abc")
        backup = self.backup("--with-keys")["file"]
        late = next(node for node in self.cluster.members if node is not self.node)
        self.restore_every_node(backup, stopped=late)
        wait_for("the restore event", lambda: self.node.events("restore"))
        self.order("bucket", "take-over", self.location, "--yes")

        self.serving(*self.cluster.members)
        self.assertEqual(late.stop(), 0)  # A node writes its pending events before it stops.
        self.serving(late)
        self.backup()
        self.assertEqual(len(late.events("restore")), 1)


class Doctor(FileBucketCase):
    def problems(self, node: Any) -> dict[str, str]:
        node.settings |= {"node.data": node.data, "listen.mqtt": "127.0.0.1:0", "listen.ws": ""}
        done = node.signet("doctor", "--json", check=False)
        found = {
            each["check"]: each["says"] for each in json.loads(done.stdout)["checks"] if each["level"] == "problem"
        }
        self.assertEqual(done.returncode, 1 if found else 0)
        return found

    def test_it_checks_the_location_in_the_log_and_its_owner(self) -> None:
        self.open_bucket()
        self.start_node()
        self.order("cluster", "files", "--move-to", self.location)
        self.wait_for_bucket(cause="")
        self.assertIn("0 files in " + self.location, self.try_order("status").stdout)
        self.assertEqual(self.problems(self.node), {})

        other = self.new_node(self.settings())
        self.assertIn("belongs to another cluster", self.problems(other)["bucket-owner"])
        other.start()
        self.wait_for_bucket(other, cause="not_owner")
        self.assertEqual(self.problems(other).keys(), {"node", "bucket-owner"})

        self.node.stop()
        self.server.intercept = lambda request: error(403, "AccessDenied")
        self.assertIn("403 AccessDenied", self.problems(self.node)["bucket"])


if __name__ == "__main__":
    unittest.main()
