"""Files in a bucket after damage or a disaster, and beyond the size of the caches. Only `tools/test s3` runs these tests."""
import contextlib
import filecmp
import os
import pathlib
import shutil
import threading
import unittest
from collections.abc import Callable, Iterator
from typing import Any

from tests.system.bucket.file_bucket_case import FileBucketCase, on_disk, wait_for

MB = 1_000_000

SIZE_BOT = """
import os, signet_bot
bot = signet_bot.Bot("sizes", version="1")
@bot.on("signet.file")
def measure(c):
    c.reply_file("size.txt", str(os.path.getsize(c.file())).encode(), "text/plain")
bot.run()
"""


def cached_bytes(node: Any) -> int:
    total = 0
    for each in node.data.glob("files/*"):
        with contextlib.suppress(FileNotFoundError):
            total += each.stat().st_size
    return total


@contextlib.contextmanager
def highest(measure: Callable[[], int]) -> Iterator[list[int]]:
    """Yields a list whose only element is the highest measurement so far."""
    peak, is_over = [measure()], threading.Event()

    def sample() -> None:
        while not is_over.wait(0.02):
            peak[0] = max(peak[0], measure())

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield peak
    finally:
        is_over.set()
        thread.join()


class OneNode(FileBucketCase):
    def test_a_damaged_object_is_replaced_from_the_cache_or_reported(self) -> None:
        self.open_bucket()
        alice, bob = self.start_with_people(cache_bytes=100_000)
        evicted, cached = self.sent_file(alice, bob, 80_000), self.sent_file(bob, alice, 70_000)
        wait_for("the eviction", lambda: on_disk(self.node) == [cached.id])
        self.wait_for_bucket(stored=2)
        (deleted, _), (modified, content) = sorted(self.objects().items(), key=lambda each: len(each[1]))
        self.bucket.request("DELETE", self.prefix + deleted)
        self.bucket.request("PUT", self.prefix + modified, body=content[:-1] + bytes([content[-1] ^ 1]))
        self.node.stop()
        found = self.signet("verify", self.node.data, check=False).stdout
        self.assertTrue("has been modified" in found and cached.id in found, found)
        bob = self.person(self.node.start(), bob)
        wait_for("a new object", lambda: len(self.objects()) == 2)
        self.assertEqual(evicted.fetch(bob), "unavailable")
        self.assertIn(f"without a good copy on any node that answers\n  {evicted.id}", self.check_files().stdout)

        self.bucket.request("PUT", self.prefix + modified, body=content)
        self.wait_for_bucket(stored=2, pending_deletions=0)
        self.assertEqual((evicted.fetch(bob), self.objects().keys() & {deleted, modified}), ("whole", set()))

    def test_a_lost_file_does_not_keep_the_others_from_moving_back(self) -> None:
        self.open_bucket()
        alice, bob = self.start_with_people()
        lost = self.sent_file(alice, bob, 80_000)
        self.wait_for_eviction()
        self.bucket.request("DELETE", self.prefix + next(iter(self.objects())))
        kept = self.sent_file(bob, alice, 70_000)
        self.order("cluster", "files", "--accept-file-loss", self.check_files().stdout.split()[-1])
        self.order("cluster", "files", "--move-to", "local")
        wait_for("the end of the move", lambda: not self.bucket_status())
        self.assertEqual((lost.fetch(bob), kept.fetch(alice), self.objects()), ("not_found", "whole", {}))

    def test_an_idle_owner_renews_its_mark_so_that_a_takeover_is_refused(self) -> None:
        self.open_bucket(versioned=True)
        self.start_in_bucket()
        self.backup("--with-keys")
        trial = self.restored_copy().start()
        marks: set[str] = set()

        def has_renewed_a_mark() -> bool:
            marks.update(self.objects("heads/"))
            return len({name.partition(".")[0] for name in marks}) < len(marks)

        wait_for("a second mark of the same log record", has_renewed_a_mark, 120)
        wait_for("the deletion of the older mark", lambda: len(self.objects("heads/")) == 1)
        refusal = self.signet("bucket", "take-over", self.location, "--data", trial.data, check=False)
        self.assert_refused(refusal, 73, "may still be running")


class ThreeNodes(FileBucketCase):
    def found_in_bucket(self, cache_bytes: int, **storage: int) -> list[Any]:
        nodes = self.found_with({"location": self.location, "cache_bytes": cache_bytes}, **storage)
        for node in nodes:
            self.wait_for_bucket(node, cause="")
        return nodes

    def test_after_losing_every_disk_the_cluster_is_restored_takes_over_and_erases_a_file(self) -> None:
        self.open_bucket(versioned=True)
        nodes = self.found_in_bucket(0)
        erased, large, small = self.fill_with_markers(20 * MB)
        self.wait_for_eviction(*nodes)
        self.backup("--with-keys")
        self.assert_markers_survive_a_disaster([large, small])

        self.wait_for_bucket(cause="not_owner")
        self.order("bucket", "take-over", self.location, "--yes")
        self.wait_for_bucket(cause="", stored=2, pending_deletions=0)
        self.wait_for_eviction(*nodes)
        self.talk("erase", "--as", "bob", "--index", erased)
        self.wait_for_bucket(stored=1, pending_deletions=0)
        versions = [content for (key, _), content in self.bucket.contents().items() if "/files/" in key]
        self.assertEqual([len(each) < MB for each in versions], [True, True])
        self.assertTrue(self.saved("bob") == [small])
        self.node.stop()
        self.assertIn("verify OK", self.signet("verify", self.node.data).stdout)

    def test_a_bot_reads_and_writes_files_and_a_node_is_replaced(self) -> None:
        self.open_bucket()
        nodes = self.found_in_bucket(0)
        self.deploy_python(self.here, "sizes", SIZE_BOT)
        self.attach(os.urandom(3 * MB))
        self.wait_for_eviction(*nodes)
        self.send("alice", "sizes", "--file", self.here / "file", "--privacy", "off")
        wait_for("the bot's file", lambda: self.saved("alice") == [str(3 * MB).encode()])

        nodes[2].kill()
        self.order("cluster", "remove", "c")
        self.assertEqual((self.check_files().returncode, len(self.saved("bob"))), (0, 1))

    def test_a_node_catches_up_with_a_log_from_which_a_key_has_been_deleted(self) -> None:
        self.open_bucket()
        self.found_in_bucket(0)
        late = next(node for node in self.cluster.followers() if node is not self.node)
        late.stop()
        erased, kept = self.attach(b"erased"), b"kept"
        self.attach(kept)
        self.talk("erase", "--as", "bob", "--index", erased["index"])
        self.wait_for_bucket(stored=1, pending_deletions=0)
        self.serving(late)
        self.wait_for_bucket(late, stored=1, pending_deletions=0)
        self.node = late
        self.assertEqual(self.saved("bob"), [kept])
        late.stop()
        self.assertIn("verify OK", self.signet("verify", late.data).stdout)

    def transfer(self, source: pathlib.Path, size_bytes: int, through: Any, readers: list[Any]) -> None:
        with source.open("wb") as out:
            for _ in range(size_bytes // MB):
                out.write(os.urandom(MB))
        words = ["--file", source, "--privacy", "off", "--node", through.url]
        self.signet("send", "--as", "alice", "--to", "bob", *words, timeout=600)
        self.sent += 1
        for node in readers:
            into = self.here / "saved"
            self.signet("inbox", "--as", "bob", "--from", self.sent, "--save", into, "--node", node.url, timeout=600)
            self.assertTrue(filecmp.cmp(source, into / source.name, shallow=False))
            shutil.rmtree(into)
        source.unlink()

    def test_caches_of_200_mb_serve_2_gb_and_a_gigabyte_needs_less_than_100_mb_of_memory(self) -> None:
        self.open_bucket()
        nodes = self.found_in_bucket(200 * MB, file_bytes_max=2 << 30)
        self.node.lift_quotas()
        self.sent = 0
        with contextlib.ExitStack() as stack:
            before = [node.memory() for node in nodes]
            memory = [stack.enter_context(highest(node.memory)) for node in nodes]
            self.transfer(self.here / "large", 1000 * MB, nodes[0], nodes[:2])
        added = [(peak[0] - start) // MB for peak, start in zip(memory, before)]
        self.assertLess(max(added), 100, added)

        with highest(lambda: max(map(cached_bytes, nodes))) as cache:
            for number in range(10):
                self.transfer(self.here / f"file-{number}", 100 * MB, nodes[number % 3], [nodes[(number + 1) % 3]])
        self.assertLess(cache[0], 205 * MB)
        self.wait_for_bucket(stored=11)
        print(f"\nmemory added by 1 GB: {added} MB; largest cache: {cache[0] // MB} MB", flush=True)


if __name__ == "__main__":
    unittest.main()
