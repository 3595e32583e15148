"""A restored cluster and the original one both run, and use one location for their backups."""
import unittest

from tests.system.bucket.file_bucket_case import FileBucketCase, wait_for
from tests.system.support.node import SOURCE
from tests.system.support.talking import lines


class TwoHistories(FileBucketCase):
    def setUp(self):
        self.open_bucket()

    def use_directory(self):
        shared = self.here / "shared"
        shared.mkdir()
        self.location = str(shared)
        return shared

    def try_restore(self, source=""):
        into = "--data", self.new_node().data, "--new-keys", "--passphrase-file", self.key
        return self.signet("restore", source or self.location, *into, check=False)

    def take_over(self, node):
        self.signet("bucket", "take-over", self.location, "--data", node.data, "--yes")

    def check_undone_takeover(self):
        self.start_node()
        own = self.backup("--with-keys", "--config", SOURCE / "cluster.conf")["file"]
        trial = self.restored_copy().start()
        self.take_over(trial)
        of_trial = self.backup("--unless-newer-than", 86_400, node=trial)["file"]
        self.assertNotEqual(of_trial, own)
        self.assertIn(of_trial, self.try_restore().stdout)
        self.take_over(self.node)
        self.assert_refused(self.try_restore(), 73, f"{own} is from the copy of the cluster that owns")
        self.assertIn(of_trial, self.try_restore(of_trial).stdout)
        newest = self.backup("--unless-newer-than", 86_400)["file"]
        self.assertIn(newest, self.try_restore().stdout)
        listed = lines(self.signet("backups", self.location, "--passphrase-file", self.key, "--json"))
        self.assertEqual([each["file"] for each in listed if each.get("restored_ms")], [of_trial])

    def test_the_backup_of_a_former_owner_of_a_bucket_is_not_chosen_silently(self):
        self.check_undone_takeover()

    def test_the_same_in_a_directory(self):
        self.use_directory()
        self.check_undone_takeover()

    def test_a_damaged_owner_record_matters_only_if_there_are_two_histories(self):
        def restore_with_damaged_owner():
            record = max(self.here.glob("shared/recovery/*.owner"))
            intact = record.read_bytes()
            record.write_bytes(intact[:10])
            done = self.try_restore()
            record.write_bytes(intact)
            return done

        self.use_directory()
        self.start_node()
        own = self.backup("--with-keys", "--config", SOURCE / "cluster.conf")["file"]
        self.assertIn(own, restore_with_damaged_owner().stdout)
        trial = self.restored_copy().start()
        self.take_over(trial)
        self.backup("--unless-newer-than", 86_400, node=trial)
        self.take_over(self.node)
        self.assert_refused(restore_with_damaged_owner(), 73, "the owner of this location is unknown")

    def test_a_replaced_cluster_with_a_longer_log_is_not_chosen_silently(self):
        self.use_directory()
        self.start_node()
        self.backup("--with-keys")
        restored = self.restored_copy().start()
        wait_for("the restore event", lambda: restored.events("restore"))
        wanted = self.backup(node=restored)
        while self.backup()["index"] <= wanted["index"]:
            self.send("him", "bob", "only in the replaced cluster")
        self.assert_refused(self.try_restore(), 73, f"{wanted['file']} is from a copy of the cluster that was restored")

    def test_a_newer_backup_with_a_shorter_log_is_not_chosen_silently(self):
        self.start_node()
        self.order("backup", "early.backup")
        self.signet("restore", "early.backup", "--data", "copy", "--new-keys")
        self.send("him", "bob", "only in the longer log")
        shared = self.use_directory()
        self.order("backup", shared / "live.backup")
        self.signet("backup", shared / "copy.backup", "--data", "copy")
        into = "--data", "trial", "--new-keys"
        self.assert_refused(self.signet("restore", shared, *into, check=False), 73, "live.backup ends at index")
        self.signet("restore", shared / "live.backup", *into)

    def test_only_one_copy_of_a_cluster_writes_beside_a_recovery_record(self):
        shared = self.use_directory()
        with_record = "--config", SOURCE / "cluster.conf"

        def assert_fenced(node):
            before = sorted(shared.rglob("*"))
            for words in ((), with_record):
                self.assert_refused(self.try_backup(*words, node=node), 73, "owned by another copy")
            named = self.signet("backup", shared / "named.backup", "--data", node.data, check=False)
            self.assert_refused(named, 73, "owned by another copy")
            config = self.here / "doctor.conf"
            config.write_text(
                f'[node]\ndata = "{node.data}"\n[backup]\nlocation = "{shared}"\npassphrase_file = "{self.key}"\n'
            )
            self.assertRegex(self.signet("doctor", "--config", config, check=False).stdout, "problem.*owned by another")
            self.assertEqual(sorted(shared.rglob("*")), before)

        self.start_node()
        self.backup("--with-keys", *with_record)
        restored = self.restored_copy().start()
        assert_fenced(restored)
        take_over = "bucket", "take-over", shared, "--data", restored.data, "--json"
        self.assert_refused(self.signet(*take_over[:-1], check=False), 73, "--yes")
        self.assertTrue(lines(self.signet(*take_over, "--yes"))[0]["changed"])
        self.assertFalse(lines(self.signet(*take_over))[0]["changed"])
        assert_fenced(self.node)
        self.backup(*with_record, node=restored)


if __name__ == "__main__":
    unittest.main()
