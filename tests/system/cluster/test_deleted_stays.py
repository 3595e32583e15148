"""Deletion releases quota and space, and neither repair nor compaction brings deleted contents back."""
import os
import shutil
import unittest

from tests.system.support.cluster import wait_for
from tests.system.support.forensics import count_marks
from tests.system.support.operating import Operating, flip_record, whole_files


class Space(Operating):
    def waiting_bytes(self, who):
        return self.member_entry(who)["waiting_bytes"]

    def test_deleted_messages_stop_counting_once(self):
        (a,) = self.found("a")
        self.send("alice", "bob", "stays")
        staying = self.waiting_bytes("bob")
        self.send_file("him", "bob")
        self.send("alice", "bob", "--ttl", "2s", "--count", 3, "expires")
        self.talk("erase", "--as", "alice", "--index", self.send("alice", "bob", "unsent")["index"])
        self.order("member", "erase", "him")
        wait_for("the quota is released", lambda: self.waiting_bytes("bob") == staying and not whole_files(a))
        self.send("alice", "bob", "stays")
        last = self.waiting_bytes("bob") - staying
        self.assertGreater(last, 0)
        self.talk("inbox", "--as", "bob", "--limit", 6)
        wait_for("only the last one counts", lambda: self.waiting_bytes("bob") == last)
        a.stop()
        a.verify()

    def test_a_full_store_takes_messages_again_after_an_erasure(self):
        self.found("a", map_bytes=64 << 20, free_percent_min=10, free_bytes_min=4 << 20)
        text = os.urandom(1000).hex()
        for count in 1000, 1:
            wait_for(
                "a full store",
                lambda: self.try_talk(
                    "send", "--as", "alice", "--to", "bob", "--privacy", "off", "--count", count, text
                ).returncode,
                120,
            )
        self.talk("erase", "--inbox", "--as", "bob")
        wait_for("room", lambda: self.try_talk("send", "--as", "him", "--to", "alice", "hello").returncode == 0, 120)


class Rewritten(Operating):
    def test_compaction_overwrites_the_old_file_and_follows_a_link(self):
        (a,) = self.found("a")
        self.send("alice", "bob", "--privacy", "off", "the secret")
        a.stop()
        (self.here / "disk").mkdir()
        shutil.move(a.data / "data.mdb", self.here / "disk/store")
        (a.data / "data.mdb").symlink_to("../disk/store")
        for is_running in False, True:
            if is_running:
                self.serving(a)
            with open(self.here / "disk/store", "rb") as old:
                self.order("compact")
                self.assertEqual(old.read(), b"")
            self.assertEqual(
                ((a.data / "data.mdb").is_symlink(), set(os.listdir(self.here / "disk")) - {"store.tail"}),
                (True, {"store"}),
            )
        self.assertEqual(self.stored_inbox("bob"), ["the secret"])

    def test_compaction_leaves_a_hard_linked_copy_alone(self):
        (a,) = self.found("a")
        a.stop()
        os.link(a.data / "data.mdb", self.here / "copy")
        before = (self.here / "copy").stat().st_size
        self.order("compact")
        self.assertEqual((self.here / "copy").stat().st_size, before)

    def test_recovery_keeps_a_linked_store_on_its_disk(self):
        a, b, c = self.found("abc")
        c.stop()
        shutil.move(c.data / "data.mdb", self.here / "store")
        (c.data / "data.mdb").symlink_to(self.here / "store")
        self.signet("recover", "--config", self.cluster.conf, "--name", "c")
        self.serving(c)
        self.assertEqual((c.data / "data.mdb").resolve(), (self.here / "store").resolve())
        self.assertEqual(next(c.data.glob("set-aside-*/data.mdb")).resolve().parent, self.here.resolve())

    def test_a_record_is_not_repaired_from_a_node_that_has_missed_its_erasure(self):
        a, b, c = self.found("abc")
        index = self.send("alice", "bob", "--privacy", "off", "the secret")["index"]
        self.cluster.wait_until_all_follow()
        c.stop()
        self.serving(a, b)
        self.talk("erase", "--index", index, "--as", "bob")
        self.cluster.wait_until_all_follow()
        a.kill(), b.kill()
        flip_record(b, index)
        c.start(), b.start()
        wait_for("b asks", lambda: "store_waits_for_others" in b.words() or "log_repaired" in b.words())
        self.serving(a, b, c)
        wait_for(
            "b has healed and compacted",
            lambda: b.status().get("healed") and not (b.data / "compaction-due").exists(),
            120,
        )
        self.node = b
        self.assertEqual(self.stored_inbox("bob"), ["gone"])
        b.stop()
        b.verify()
        self.assertEqual(count_marks(b.data, b"the secret"), 0)


if __name__ == "__main__":
    unittest.main()
