"""A restore does not give back access that was revoked after the point to which it returns."""
import shutil
import unittest

from tests.system.operation.restoring import Restoring


class RestoredRevocations(Restoring):
    def can_log_in(self, who: str, *words: object) -> bool:
        return self.try_talk("send", "--as", who, "--to", "bob", "hello", "--timeout", 5, *words).returncode == 0

    def test_the_recovery_record_keeps_revocations_in_force(self):
        self.start_schedule()
        self.signet("id", "new", "watcher")
        self.talk("id", "publish", "watcher")
        self.order("monitor", "grant", "watcher")
        (invitation,) = self.order("member", "invite")
        stolen = shutil.copytree(self.cluster.home, self.here / "stolen")
        self.order("backup", self.location, "--passphrase-file", self.key)
        backup = max(self.backups(), key=lambda each: each["index"])

        self.signet("id", "new", "latecomer")
        self.talk("id", "publish", "latecomer")
        self.order("member", "ban", "him")
        self.order("member", "ban", "latecomer")
        self.order("member", "withdraw", invitation["number"])
        self.order("monitor", "revoke", "watcher")
        self.talk("id", "rotate", "alice")
        self.order("backup", self.location, "--passphrase-file", self.key, "--config", self.cluster.conf)

        self.assertGreater(self.restore_all(source=backup["file"])["revocations"], 0)
        self.go_live()
        self.assertIn("banned", self.try_talk("inbox", "--as", "him").stderr)
        self.try_talk("id", "publish", "latecomer")
        self.assertFalse(self.can_log_in("latecomer"))
        self.assertEqual(self.order("member", "invitations"), [])
        self.assertNotEqual(self.try_talk("monitor", "--as", "watcher").returncode, 0)
        self.assertFalse(self.can_log_in("alice", "--home", stolen))
        self.assertTrue(self.can_log_in("alice"))
        self.assertTrue(self.can_log_in("watcher"))

    def test_the_leader_records_a_ban_and_its_end_by_itself(self):
        self.start_schedule()
        self.wait_until_safe()
        self.order("backup", self.location, "--passphrase-file", self.key)
        backup = max(self.backups(), key=lambda each: each["index"])
        for change in ("ban", "alice"), ("ban", "him"), ("unban", "alice"):
            records = self.logged("recovery_record_saved")
            self.order("member", *change)
            self.wait_for_log("recovery_record_saved", records + 1)
        self.restore_all(source=backup["file"])
        self.go_live()
        self.assertFalse(self.can_log_in("him"))
        self.assertTrue(self.can_log_in("alice"))

    def test_an_exported_list_makes_admission_stricter_and_an_outdated_one_is_ignored(self):
        self.start_schedule()
        self.order("backup", self.here / "open", "--passphrase-file", self.key)
        self.order("member", "ban", "him")
        self.order("member", "admission", "closed")
        listed = self.here / "erasures.json"
        listed.write_text(self.try_order("retention", "erasures").stdout)
        self.order("member", "unban", "him")
        self.order("backup", self.here / "unbanned", "--passphrase-file", self.key)

        self.restore_all("--erasures", listed, source=self.here / "open")
        self.go_live("--no-takeover")
        self.assertIn("closed", self.try_order("member", "admission").stdout)
        self.assertFalse(self.can_log_in("him"))

        self.restore_all("--erasures", listed, source=self.here / "unbanned")
        self.go_live("--no-takeover")
        self.assertTrue(self.can_log_in("him"))


if __name__ == "__main__":
    unittest.main()
