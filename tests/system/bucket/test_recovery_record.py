"""The recovery record keeps the cluster secret and the erasures when either kind of secret changes."""
import os
import time
import unittest

from tests.system.bucket.file_bucket_case import FileBucketCase, wait_for
from tests.system.support.scale import scaled


class RecoveryRecord(FileBucketCase):
    def setUp(self):
        self.open_bucket()
        (self.here / "backups").mkdir()
        self.location = str(self.here / "backups")
        self.restored = self.here / "restored"
        self.start_node()
        self.config = self.here / "saved.conf"
        self.config.write_text(f'[node]\ndata = "{self.restored}"\n')
        self.next_second = 0

    def backup_with_record(self, *words):
        wait_for("another second", lambda: time.time() > self.next_second)  # it is the name of a backup in a directory
        done = self.try_backup("--config", self.config, *words)
        self.next_second = int(time.time()) + 1
        self.assertEqual(done.returncode, 0, done.stderr)
        return max(self.here.glob("backups/*.backup"))

    def backup_without_the_secret(self):
        """An unencrypted backup beside the record, so that a restore can get the secret only from the record."""
        return self.order("backup", self.here / "backups/plain.backup", "--keys-kept-elsewhere")[0]["file"]

    def continue_without_the_secret(self, backup):
        """Returns the lost secret."""
        secret = (self.node.data / "keys/cluster.seed").read_bytes()
        self.node = self.new_node()
        self.signet = self.node.signet
        self.order("restore", backup, "--passphrase-file", self.key, "--new-keys")
        (self.node.data / "keys/cluster.seed").unlink()
        self.node.start()
        wait_for("the restore event", lambda: self.node.events("restore"))
        self.order("bucket", "take-over", self.location, "--yes")
        return secret

    def assert_restores_secret(self, backup, secret):
        done = self.signet("restore", backup, "--config", self.here / "new.conf", "--passphrase-file", self.key)
        self.assertNotIn("cluster.seed", done.stderr)
        self.assertEqual((self.restored / "keys/cluster.seed").read_bytes(), secret)

    def test_a_bot_with_a_new_cluster_secret_does_not_displace_the_old_one(self):
        self.deploy_diary(self.node.directory)
        backup = self.backup_without_the_secret()
        secret = self.continue_without_the_secret(self.backup_with_record())
        self.deploy_python(self.node.directory, "second", "import signet_bot\nsignet_bot.Bot('second').run()\n")
        self.assertIn("no older backup was deleted", self.try_backup("--with-keys", "--config", self.config).stderr)
        self.assert_restores_secret(backup, secret)

    def test_neither_does_a_restore_to_the_time_before_the_first_bot(self):
        early = self.backup_with_record()
        self.deploy_diary(self.node.directory)
        backup = self.backup_without_the_secret()
        self.backup_with_record()
        secret = self.continue_without_the_secret(early)
        self.backup_with_record()
        self.assert_restores_secret(backup, secret)

    def test_the_record_corrects_a_backup_with_the_wrong_cluster_secret(self):
        self.deploy_diary(self.node.directory)
        secret = self.continue_without_the_secret(self.backup_with_record())
        self.assert_restores_secret(self.backup_with_record("--with-keys", "--keys-kept-elsewhere"), secret)

    def test_erasures_under_a_new_recovery_secret_apply_to_older_backups(self):
        backup, old_key = self.backup_with_record(), self.key
        self.key = self.here / "new.key"
        self.signet("encryption", "new-key", self.key)
        self.order("member", "erase", self.signet("id", "show", "him", "--permalink").stdout.strip())
        self.backup_with_record()
        words = "restore", backup, "--data", self.restored, "--new-keys", "--passphrase-file", old_key
        for more in ((), ("--recovery-secret-file", old_key)):
            self.assert_refused(self.signet(*words, *more, check=False), 73, "has another key")
        self.assertIn("applies 1 erasure", self.signet(*words, "--recovery-secret-file", self.key).stdout)

    def test_damage_anywhere_in_the_record_fails_the_verification(self):
        self.backup_with_record()
        (record,) = self.here.glob("backups/recovery/*.record")
        intact = record.read_bytes()
        for at in (0, *range(30, 200, 20), len(intact) - 1):
            record.write_bytes(intact[:at] + (b"1" if intact[at] == ord("0") else b"0") + intact[at + 1 :])
            done = self.signet("backups", self.location, "--verify", "--passphrase-file", self.key, check=False)
            self.assertNotEqual(done.returncode, 0, at)
            self.assertIn("is damaged", done.stderr)

    def test_another_path_to_the_location_needs_the_recovery_secret_too(self):
        with self.config.open("a") as config:
            config.write(f'[backup]\nlocation = "{self.location}"\npassphrase_file = "{self.key}"\n')
        self.key = self.here / "other.key"
        self.signet("encryption", "new-key", self.key)
        self.location = os.path.relpath(self.location, self.node.directory)
        self.assert_refused(self.try_backup("--config", self.config), 73, "not the recovery secret")


class ScheduledRecord(FileBucketCase):
    def setUp(self):
        self.open_bucket()
        self.directory = self.here / "backups"
        self.directory.mkdir()

    def start_schedule(self, hooks=None):
        schedule = {"backup.location": str(self.directory), "backup.passphrase_file": str(self.key)}
        self.start_node(schedule | {"backup.continuous_interval_s": 0} | (hooks or {}))
        for event in "backup_uploaded", "recovery_record_saved":
            wait_for(event, lambda: event in self.node.words(), 60)

    def verify(self):
        return self.signet("backups", self.directory, "--verify", "--passphrase-file", self.key, check=False).stdout

    def wait_for_notice(self, text):
        wait_for("the notice", lambda: text in str(self.node.status()["problems"]), 60)

    def test_a_volume_that_was_not_mounted_gets_the_erasures_that_it_has_missed(self):
        self.start_schedule(scaled(small={"test.records_apart_ms": 1_000}, full={}))
        volume = self.directory.rename(self.here / "volume")
        self.directory.mkdir()
        self.order("member", "erase", self.signet("id", "show", "him", "--permalink").stdout.strip())
        self.wait_for_notice("had vanished")
        saved = "recovery_record_saved erasures=1"
        count = wait_for("the record on the wrong disk", lambda: self.node.words().count(saved), 60)
        self.directory.rename(self.here / "mount point")
        volume.rename(self.directory)
        wait_for("the next record", lambda: self.node.words().count(saved) > count, 120)
        wait_for("the erasure", lambda: "erasure list (1)" in self.verify(), 120)

    def test_the_newest_backup_has_the_current_retention_rules(self):
        self.start_schedule()
        for count, ttl in enumerate(("30d", "forever"), 2):
            self.order("retention", "set", "--unread", ttl, "--yes")
            wait_for("a new backup", lambda: self.node.words().count("backup_uploaded") >= count, 60)
            words = "--data", self.here / ttl, "--new-keys", "--passphrase-file", self.key
            self.assertEqual("--unread 30" in self.signet("restore", self.directory, *words).stdout, ttl == "30d")

    def test_a_new_recovery_secret_is_used_at_once_and_reported(self):
        self.start_schedule()
        self.key.write_text("# the new secret\ncorrect horse battery\n")
        self.wait_for_notice("has several lines")
        self.signet("encryption", "new-key", self.here / "new.key")
        (self.here / "new.key").replace(self.key)
        self.wait_for_notice("did not open the previous recovery record")
        wait_for("a new backup", lambda: "verify OK" in self.verify(), 60)


if __name__ == "__main__":
    unittest.main()
