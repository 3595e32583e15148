"""Files and objects while nodes die, lose what they had, or run out of room. VERSIONS=10000 is the long form."""
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from tests.system.client.signet_client import envelope, mqtt
from tests.system.client.signet_client.client import OBJECT
from tests.system.files.filing import Filing, on_disk
from tests.system.support.cluster import wait_for
from tests.system.support.node import Node
from tests.system.support.visitors import batch, codes


class OneNode(Filing):
    def test_it_is_killed_at_every_block(self):
        self.node = self.enterContext(Node({"failpoints": "file_block_written=kill"}))
        alice = self.person()
        file = self.file_of(alice)
        for block in range(len(file.blocks)):
            self.assertEqual((file.begin(alice)["have"], file.send(alice, alice.who)), (block, "fileMissing"))
            self.assertRaises(mqtt.Closed, file.put, alice, block)
            self.node.settings["failpoints"] = (
                "file_block_written=kill" if block + 1 < len(file.blocks) else "file_whole=kill"
            )
            self.node.kill()
            alice = self.person(self.node.start(), alice)
        self.assertRaises(mqtt.Closed, file.begin, alice)
        self.node.kill()
        alice = self.person(self.node.start(), alice)
        self.assertEqual((file.begin(alice)["stored"], file.fetch(alice)), (True, "whole"))

    def test_a_disk_that_fills_refuses_files_before_messages(self):
        if "SMALL_DISK" not in os.environ:
            disk = self.enterContext(tempfile.TemporaryDirectory())
            inside = [
                "unshare",
                "-rm",
                "sh",
                "-c",
                'mount -t tmpfs -o size=64m disk "$0" && SMALL_DISK=1 TMPDIR=$0 exec "$@"',
                disk,
            ]
            if subprocess.run([*inside, "true"]).returncode != 0:
                self.skipTest("no mounts of one's own here")
            subprocess.run([*inside, sys.executable, "-m", __spec__.name, "-k", "disk_that_fills"], check=True)
            return
        self.node = self.enterContext(Node({"storage.free_bytes_min": 8 << 20}))
        alice, ballast = self.person(), self.node.directory / "ballast"
        file = self.file_of(alice, 10 << 20)
        file.begin(alice)
        ballast.write_bytes(bytes(shutil.disk_usage(self.node.data).free - (29 << 20)))
        self.assertRaisesRegex(envelope.Refused, "disk_full", file.upload, alice)
        self.assertEqual(self.file_of(alice, 1 << 20).begin(alice)["error"], "disk_full")
        self.assertEqual(codes(alice.send(batch(alice, alice.lane(alice.who), b"text"))), ["accepted"])
        ballast.unlink()
        self.assertGreater(file.begin(alice)["have"], 200)
        self.assertEqual(file.upload(alice).fetch(alice), "whole")


class ThreeNodes(Filing):
    def test_the_leader_is_killed_at_every_block_and_the_upload_goes_on_at_the_next(self):
        self.three_nodes()
        alice = self.person()
        file = self.file_of(alice, 20_000)
        file.begin(alice)
        for block in range(len(file.blocks)):
            self.cluster.wait_until_all_follow()
            self.assertEqual(file.put(alice, block), {"have": block + 1})
            size = 40 + sum(map(len, file.blocks[: block + 1]))
            copies = [
                "find",
                *(each.data for each in self.cluster.members),
                "-name",
                file.id + "*",
                "-size",
                f"{size}c",
            ]
            wait_for("three copies", lambda: subprocess.run(copies, capture_output=True).stdout.count(b"\n") == 3)
            self.node.kill()
            dead, self.node = self.node, self.cluster.leader()
            dead.start()
            alice = self.person(again=alice)
        self.assertEqual((file.upload(alice).send(alice, alice.who), file.fetch(alice)), ("accepted", "whole"))

    def test_it_is_accepted_only_when_a_majority_has_it(self):
        _, *others = self.three_nodes()
        for each in others:
            (each.data / "files").write_text("no directory")
        alice = self.person()
        file = self.file_of(alice)
        file.begin(alice), file.put(alice, 0, 6)
        self.assertEqual((file.begin(alice)["stored"], file.send(alice, alice.who)), (False, "fileMissing"))
        (others[0].data / "files").unlink()
        self.assertEqual((file.upload(alice).send(alice, alice.who), on_disk(others[0])), ("accepted", [file.id]))

    def test_a_node_that_was_away_or_has_lost_or_spoiled_its_files_gets_them_again(self):
        leader, one, away = self.three_nodes()
        away.kill()
        alice = self.person(one)
        file = self.sent_file(alice, alice, 9_000_000)
        away.start()
        wait_for("its copy", lambda: on_disk(away) == [file.id])
        (one.data / "files").rename(self.cluster.directory / "lost")
        with open(leader.data / "files" / file.id, "r+b") as stored:
            os.pwrite(stored.fileno(), b"a bad disk", 5_000_000)
        for at in (one, leader):
            reader = self.person(at, alice)
            self.assertEqual(wait_for("an answer", lambda: file.fetch(reader).replace("overloaded", "")), "whole")
        for each in self.cluster.members:
            each.stop()
            self.assertEqual(each.verify()["files"], 1)

    def test_the_latest_version_at_another_node_is_the_one_just_written(self):
        leader, *others = self.three_nodes()
        author, first = self.person(leader), self.person(others[0])
        readers = [self.attach(each, first.identity, [OBJECT]) for each in others]
        first.close()
        lane, count, behind = author.lane(first.who), int(os.environ.get("VERSIONS", 300)), 0
        cargo = {"permalink": os.urandom(32), "link": b""}
        for number in range(1, count + 1):
            cargo |= {"version": number, "previous": cargo["link"], "link": os.urandom(32)}
            body = lane.next(b"%d" % number, cargo=cargo)
            index = author.send(envelope.Batch(author.key, [body]))[0]["outcomes"][0]["index"]
            while True:
                answer = readers[number % 2].ask_desk(OBJECT, permalink=cargo["permalink"].hex(), index=index)
                if answer.get("error") != "behind":
                    break
                behind += 1
                time.sleep(0.002)  # This keeps the requests below the session's rate limit.
            self.assertEqual(answer.get("version"), number, answer)
            self.assertIn(body, answer["bytes"])
        print(f"{count} of {count} times the version just written; {behind} times asked again")


if __name__ == "__main__":
    unittest.main()
