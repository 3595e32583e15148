"""The backup, the archive and the file that each release has put into a bucket can be read."""
import unittest

from tests.system.bucket.fake_s3 import FakeS3
from tests.system.released.bucket_node import FILE, LOCATION, new_node, upload_objects
from tests.system.released.installation import Installation, releases


class ReleasedBucket(unittest.TestCase):
    def test_the_objects_open(self) -> None:
        for release in releases(from_level=3):
            with self.subTest(release.name), FakeS3() as server:
                node, bucket = new_node(server)
                with node.unpack(release, "bucket"):
                    upload_objects(node, bucket)
                    self.check_backup(node, release.record["bucket_state_hashes"])
                    self.check_file(node)
                    if release.level >= 4:
                        self.check_recovery_directory(node)

    def check_recovery_directory(self, node: Installation) -> None:
        listed = node.signet("backups", "backups", "--verify", "--passphrase-file", "key").stdout
        self.assertIn("restores: cluster.conf, ", listed)
        self.assertFalse(node.order("bucket", "take-over", "backups")[0]["changed"])

    def check_backup(self, node: Installation, recorded: dict[str, str]) -> None:
        node.signet("verify", LOCATION, "--key-file", "key")
        self.assertIn('"file_bucket_changed"', node.signet("log", LOCATION, "--key-file", "key", "--json").stdout)
        node.signet("restore", LOCATION, "--data", "restored", "--passphrase-file", "key")
        self.assertEqual({store: node.verified(store)["state_hash"] for store in ("data", "restored")}, recorded)

    def check_file(self, node: Installation) -> None:
        self.assertEqual(list(node.data.glob("files/*")), [])
        node.start()
        (node.directory / "saved").mkdir()
        node.read("alice", 1, "--save", "saved")
        self.assertEqual((node.directory / "saved/file").read_bytes(), FILE)
        node.order("backup", LOCATION, "--passphrase-file", "key")  # the cluster still owns the prefix
        self.assertEqual(len(node.signet("bucket", "list", LOCATION, "--json").stdout.splitlines()), 3)


if __name__ == "__main__":
    unittest.main()
