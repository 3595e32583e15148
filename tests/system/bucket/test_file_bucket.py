"""Files in a bucket. `tools/test s3` runs these tests against real servers too."""
import json
import os
import unittest

from tests.system.bucket.file_bucket_case import FileBucketCase, on_disk, wait_for

MARKER = "plaintext-marker"


class OneNode(FileBucketCase):
    def test_the_bucket_sees_only_ciphertext_and_erasure_deletes_every_version(self) -> None:
        self.open_bucket("all files/ü+&=%20", versioned=True)
        self.start_in_bucket()
        self.meet()
        self.send("alice", "bob", MARKER, "--privacy", "off")
        large, small = MARKER.encode() * 70_000, b""
        erased = self.attach(large, MARKER + ".txt")
        self.assertEqual(len(self.objects()), 1)
        self.attach(small)
        self.wait_for_eviction()
        self.assertTrue(self.saved("bob") == [small, large])
        self.assertIn("every file is in the bucket", self.check_files().stdout)

        everything = b"".join(name.encode() + content for name, content in self.stored().items())
        file_ids = [each["entry"]["file"] for each in self.node.log() if each.get("entry", {}).get("what") == "begun"]
        self.assertEqual(len(file_ids), 2)
        self.assertNotIn(MARKER.encode(), everything)
        for secret in (*file_ids, self.talk("id", "show", "alice")[0]["permalink"], self.node.cluster.hex()):
            self.assertFalse(secret[:16].encode() in everything or bytes.fromhex(secret) in everything, secret)

        self.talk("erase", "--as", "bob", "--index", erased["index"])
        self.wait_for_bucket(stored=1, pending_deletions=0)
        self.assertEqual(
            [len(each) < 1000 for (key, _), each in self.bucket.contents().items() if "/files/" in key], [True]
        )

    def test_a_restored_copy_changes_nothing_until_it_takes_over(self) -> None:
        self.open_bucket()
        self.start_in_bucket()
        self.meet()
        kept, erased = os.urandom(1_200_000), os.urandom(20_000)
        self.attach(kept)
        message = self.attach(erased)
        self.wait_for_eviction()
        self.backup("--with-keys")
        self.attach(b"after the backup")
        live, before = self.node, self.objects()

        whole = self.restored_copy()
        self.assertEqual((len(on_disk(whole)), whole.verify()), (2, "verify OK"))
        other = self.new_node(self.settings()).start()
        self.node = self.new_node(self.settings())
        self.signet(
            "restore", self.location, "--data", self.node.data, "--passphrase-file", self.key, "--without-files"
        )
        self.node.start()
        self.assertTrue(self.saved("bob") == sorted([kept, erased]))
        self.talk("erase", "--as", "bob", "--index", message["index"])
        self.wait_for_bucket(cause="not_owner", pending_deletions=1)
        wait_for("the refusal", lambda: "belongs to another cluster" in self.bucket_status(other).get("problem", ""))
        for node in (self.node, other):
            person = self.person(node)
            self.assertEqual(self.file_of(person).begin(person)["error"], "overloaded")
        self.assertEqual(self.objects(), before)

        wait_for("the restore event", lambda: self.node.events("restore"))
        self.order("bucket", "take-over", self.location, "--yes")
        self.wait_for_bucket(cause="", stored=1, to_move=0, pending_deletions=0)
        after = self.objects()
        deleted = [len(before[name]) // len(erased) for name in before.keys() - after.keys()]
        self.assertEqual((deleted, len(after)), ([1], 3))
        self.wait_for_eviction()
        self.assertTrue(self.saved("bob") == [kept])

        person = self.person(live)
        with self.assertRaisesRegex(Exception, "overloaded"):
            self.file_of(person).upload(person)
        self.assertEqual((self.bucket_status(live)["cause"], self.objects()), ("not_owner", after))
        self.node.stop()
        self.assertEqual(json.loads(self.signet("verify", self.node.data, "--json").stdout)["files"], 1)


if __name__ == "__main__":
    unittest.main()
