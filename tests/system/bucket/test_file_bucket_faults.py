"""Files in a bucket whose server fails, or watches what the nodes do."""
import http.client
import shutil
import subprocess
import threading
import unittest
from subprocess import PIPE

from tests.system.bucket.fake_s3 import Answer, Request, document, error
from tests.system.bucket.file_bucket_case import FileBucketCase, on_disk, wait_for
from tests.system.client.signet_client.client import FILE
from tests.system.support.commands import binary
from tests.system.support.operating import whole_files


def is_of_file(request: Request, method: str) -> bool:
    return request.method == method and "/files/" in request.key


class Faults(FileBucketCase):
    def setUp(self) -> None:
        self.open_bucket()

    def test_a_file_is_acknowledged_only_once_it_is_in_the_bucket_and_a_range_fetches_one_segment(self) -> None:
        alice, bob = self.start_with_people()
        has_arrived, may_answer, ranges = threading.Event(), threading.Event(), []
        self.addCleanup(may_answer.set)

        def hold_uploads(request: Request) -> None:
            if is_of_file(request, "PUT"):
                has_arrived.set()
                may_answer.wait()
            if is_of_file(request, "GET"):
                ranges.append(request.headers["range"])

        self.server.intercept = hold_uploads
        file = self.file_of(alice, 3_000_000)
        file.begin(alice)
        for first in range(0, len(file.blocks), 15):
            file.put(alice, first, 15)
        self.assertTrue(has_arrived.wait(30))
        self.assertEqual((file.send(alice, alice.who), on_disk(self.node)), ("fileMissing", [file.id]))
        may_answer.set()
        self.assertEqual(file.upload(alice).send(alice, bob.who), "accepted")
        self.wait_for_eviction()
        self.assertEqual(file.begin(alice), {"file": file.id, "have": len(file.blocks), "stored": True})

        connection = http.client.HTTPConnection("127.0.0.1", self.node.ports["ws"], timeout=30)
        self.addCleanup(connection.close)
        connection.request(
            "GET", bob.ask_desk(FILE, ticket=file.id)["path"], headers={"Range": "bytes=2000000-2000099"}
        )
        self.assertEqual((connection.getresponse().read(), len(ranges)), (file.content[2_000_000:2_000_100], 1))
        self.assertEqual((file.fetch(bob), on_disk(self.node)), ("whole", []))

    def test_an_outage_stops_only_files_and_fails_a_backup(self) -> None:
        alice, bob = self.start_with_people(cache_bytes=100_000)
        evicted, cached = self.sent_file(alice, bob, 80_000), self.sent_file(bob, alice, 70_000)
        wait_for("the eviction", lambda: on_disk(self.node) == [cached.id])
        self.server.intercept = lambda request: error(403, "AccessDenied")
        refused = self.file_of(alice, 10)
        with self.assertRaisesRegex(Exception, "overloaded"):
            refused.upload(alice)
        self.assertEqual(self.file_of(alice, 11).begin(alice)["error"], "overloaded")
        self.assertIn("AccessDenied", self.signet("status", "--data", self.node.data, check=False).stdout)
        self.assertIn('signet_file_bucket_problem{cause="refused"} 1', self.metrics())
        self.assertEqual((cached.fetch(alice), cached.send(alice, alice.who)), ("whole", "accepted"))
        self.assert_refused(self.try_order("backup", self.here / "partial"), 1, "AccessDenied")
        self.assertEqual(self.check_files().returncode, 1)
        self.meet()
        words = ["send", "--as", "alice", "--to", "bob", "--file", self.key, "--node", self.node.url]
        sender = subprocess.Popen([binary(), *words], env=self.node.environment(), stdout=PIPE, stderr=PIPE, text=True)
        self.enterContext(sender)
        self.addCleanup(sender.kill)
        self.assertRegex(sender.stderr.readline(), "the upload is waiting: .* cannot use its bucket")

        self.server.intercept = lambda request: None
        self.assertEqual((sender.stderr.read(), sender.wait()), ("", 0))
        self.wait_for_bucket(cause="")
        self.assertEqual(refused.upload(alice).fetch(alice), "whole")
        self.assertEqual(evicted.fetch(bob), "whole")
        wait_for("the cache", lambda: evicted.id in on_disk(self.node) and cached.id not in on_disk(self.node))
        self.node.stop()
        self.order("backup", self.here / "whole")
        self.server.intercept = lambda request: error(403, "AccessDenied")
        self.assertIn("--without-files", self.signet("verify", self.node.data, check=False).stderr)
        self.restore(self.here / "whole")
        self.assertEqual((len(on_disk(self.node)), self.node.verify()), (4, "verify OK"))

    def test_orphans_are_deleted_only_after_complete_listings(self) -> None:
        alice, bob = self.start_with_people()
        self.sent_file(alice, bob)
        self.check_files()
        kept = {*self.objects(), "files/notes.txt", f"files/{'1' * 32}-2-1", f"files/{'2' * 32}-1-999999"}
        orphan = f"files/{'0' * 32}-1-1"
        for name in (kept | {orphan}) - self.objects().keys():
            self.bucket.request("PUT", self.prefix + name, body=b"content")
        incomplete = document("ListBucketResult", IsTruncated="true")
        self.server.intercept = lambda request: incomplete if request.query.get("prefix") == "site/files/f" else None
        self.assertIn("the listing is incomplete", self.check_files().stdout)
        self.assertEqual(self.objects().keys(), kept | {orphan})
        self.server.intercept = lambda request: None
        self.assertEqual((self.check_files().returncode, self.objects().keys()), (0, kept))

    def test_object_lock_is_reported_at_startup(self) -> None:
        self.open_bucket(versioned=True)
        locked = document("ObjectLockConfiguration", ObjectLockEnabled="Enabled")
        self.server.intercept = lambda request: locked if "object-lock" in request.query else None
        self.start_in_bucket()
        self.wait_for_bucket(object_lock=True)
        self.assertIn("file_bucket_object_lock", self.node.words())

    def test_a_copy_of_the_data_directory_is_not_the_owner(self) -> None:
        self.start_in_bucket()
        self.node.stop()
        clone = self.new_node(self.settings())
        shutil.copytree(self.node.data, clone.data)
        self.node.start()
        self.wait_for_bucket(cause="")
        self.sent_file(self.person(), self.person())
        before = self.objects()
        self.wait_for_bucket(clone.start(), cause="not_owner")
        self.assertEqual((self.check_files(clone).returncode, self.objects()), (0, before))

    def test_files_move_in_and_back_and_are_always_on_a_majority_or_in_the_bucket(self) -> None:
        nodes = self.found_with({"cache_bytes": 0})
        alice, bob = self.person(), self.person(nodes[1])
        old = self.sent_file(alice, bob, 1_100_000)
        self.assert_refused(self.try_order("cluster", "files", "--move-to", "s3://absent/x"), 73, "create the bucket")
        self.order("cluster", "files", "--move-to", self.location)
        self.wait_for_bucket(nodes[1], cause="", stored=1)
        new = self.sent_file(bob, alice)
        self.wait_for_eviction(*nodes)
        self.assertEqual((old.fetch(bob), new.fetch(alice), self.check_files().returncode), ("whole", "whole", 0))
        self.assert_refused(self.try_order("cluster", "files", "--move-to", self.location + "2"), 73, "still holds")

        copies_at_deletion, names = [], {name: len(content) for name, content in self.objects().items()}

        def count_copies(request: Request) -> Answer | None:
            if is_of_file(request, "DELETE"):
                file = old if names[request.key.removeprefix(self.prefix)] > 1_000_000 else new
                copies_at_deletion.append(sum(node.data / "files" / file.id in whole_files(node) for node in nodes))
            return None

        self.server.intercept = count_copies
        self.cluster.followers()[0].stop()
        self.node = self.cluster.leader()
        self.order("cluster", "files", "--move-to", "local")
        wait_for("the end of the move", lambda: not self.bucket_status())
        self.assertEqual((copies_at_deletion, self.objects()), ([2, 2], {}))
        self.assertEqual(old.fetch(self.person(again=bob)), "whole")


if __name__ == "__main__":
    unittest.main()
