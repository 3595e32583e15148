"""Every file has verified copies on a majority of the voters: scrub, repair, membership changes, backup and restore."""
import contextlib
import json
import pathlib
import re
import shutil
import unittest

from tests.system.support.cluster import wait_for
from tests.system.support.operating import Operating, flip, whole_files
from tests.system.support.templates import ClusterTemplate, once


def token_in(text):
    return re.findall(r"--accept-file-loss ([0-9a-f]{16})", text)[-1]


class Copies(Operating):
    @once
    def template_with_file(self):
        self.found("abc")
        content = self.send_file("alice", "bob")
        return ClusterTemplate(self.cluster), content

    def start_with_file(self, scrub_interval_s):
        """Three nodes with a file from Alice to Bob. Returns its contents."""
        template, content = self.template_with_file()
        cluster = template.copy()
        cluster.settings["storage"]["scrub_interval_s"] = scrub_interval_s
        self.operate(cluster)
        return content

    def verified(self):
        said = json.loads(self.try_order("cluster", "files", "--json").stdout)
        return {each["node"]: each["verified"] for each in said["nodes"]}

    def test_the_scrub_replaces_damage_that_nobody_reads(self):
        self.start_with_file(scrub_interval_s=1)
        a, b, c = self.cluster.members
        for node, at in (b, 20_000), (c, 90_000):
            flip(whole_files(node)[0], at)
        wait_for("both notice", lambda: all("file_damaged" in each.words() and whole_files(each) for each in (b, c)))
        for each in a, b, c:
            each.stop()
            each.verify()

    def test_a_node_that_has_lost_its_keys_fetches_its_files_again(self):
        content = self.start_with_file(scrub_interval_s=0)
        a, b, c = self.cluster.members
        c.stop()
        shutil.rmtree(c.data / "keys")
        c.link_key = json.loads(self.signet("recover", "--config", self.cluster.conf, "--name", "c", "--json").stdout)[
            "link_key"
        ]
        self.cluster.write()
        self.serving(c)
        wait_for(
            "the new copy",
            lambda: "file_damaged" in c.words() and whole_files(c) and c.status()["files"]["missing"] == 0,
        )
        self.assertEqual(self.verified(), {"a": 1, "b": 1, "c": 1})
        self.assertEqual(self.saved("bob"), [content])

    def test_a_removal_waits_for_files_and_the_operator_can_accept_a_named_loss(self):
        self.start_with_file(scrub_interval_s=0)
        a, b, c = self.cluster.members
        name = whole_files(a)[0].name
        c.stop()
        for each in a, b:  # both copies have the name and the length of a good one
            flip(whole_files(each)[0], 50_000)
        refused = self.try_order("cluster", "remove", "c", "--wait", 8)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(f"1 file ({name}) would not have verified copies on a majority", refused.stderr)
        self.assertEqual(
            self.try_order("cluster", "remove", "c", "--wait", 1, "--accept-file-loss", "0" * 16).returncode, 1
        )
        self.order("cluster", "remove", "c", "--accept-file-loss", token_in(refused.stderr))

        listed = self.try_order("cluster", "files")
        self.assertEqual((listed.returncode, name in listed.stdout), (1, True))
        self.assertEqual(self.try_order("cluster", "files", "--accept-file-loss", "0" * 16).returncode, 1)
        self.order("cluster", "files", "--accept-file-loss", token_in(listed.stdout))
        self.order("cluster", "files")
        self.order("backup", self.here / "complete")
        read = self.try_talk("inbox", "--as", "bob", "--save", self.here / "saved", "--json")
        self.assertEqual((read.returncode, json.loads(read.stdout)["file"]["problem"]), (1, "not_found"))

    def test_a_copy_that_an_operator_puts_back_is_served_and_fetched(self):
        content, nodes = self.start_with_file(scrub_interval_s=0), self.cluster.members
        path = whole_files(nodes[0])[0]
        kept = path.read_bytes()
        for each in nodes:
            whole_files(each)[0].unlink()
        self.assertEqual(self.try_talk("inbox", "--as", "bob", "--save", self.here / "saved").returncode, 1)
        path.write_bytes(kept)
        wait_for("the others fetch it", lambda: self.verified() == {"a": 1, "b": 1, "c": 1})
        self.assertEqual(self.saved("bob"), [content])

    def test_a_removal_goes_on_when_the_copies_are_there(self):
        content = self.start_with_file(scrub_interval_s=0)
        a, b, c = self.cluster.members
        for each in a, b:
            flip(whole_files(each)[0], 50_000)
        self.order("cluster", "remove", "c")
        c.stop()
        self.assertEqual((self.verified(), self.saved("bob")), ({"a": 1, "b": 1}, [content]))

    def test_a_file_with_a_damaged_header_is_deleted_with_its_message(self):
        self.found("abc")
        self.send_file("him", "bob")
        for node in self.cluster.members:
            flip(whole_files(node)[0], 33)
        self.order("member", "erase", "him")
        wait_for("the deletion", lambda: not any(list(node.data.glob("files/*")) for node in self.cluster.members))


MIRROR = """
import signet_bot
bot = signet_bot.Bot("mirror")
@bot.on("signet.file")
def reverse(c):
    with open(c.file(), "rb") as file:
        c.reply_file("reversed", file.read()[::-1])
bot.run()
"""


class OneNode(Operating):
    def test_an_erasure_deletes_the_copies_of_files_that_a_bot_has_read_and_made(self):
        (a,) = self.found("a")
        self.deploy_python(self.here, "mirror", MIRROR)
        for who in "alice", "him":
            self.send_file(who, "mirror", size=1000 * len(who))
            self.wait_for_messages(who, 1)

        def sizes():
            with contextlib.suppress(FileNotFoundError):
                return [each.stat().st_size for each in a.data.glob("lent/mirror/*")]

        self.assertCountEqual(sizes(), [3000, 3000, 5000, 5000])
        self.order("member", "erase", "him")
        wait_for("the deletion of the copies", lambda: sizes() == [5000, 5000], 60)

    def test_an_unavailable_file_holds_its_message_back_and_is_saved_later(self):
        (a,) = self.found("a")
        content = self.send_file("alice", "bob")
        flip(whole_files(a)[0], 50_000)
        read = self.try_talk("inbox", "--as", "bob", "--save", self.here / "saved")
        self.assertEqual((read.returncode, read.stdout, "not acknowledged" in read.stderr), (1, "", True))
        self.assertEqual(a.status()["files"]["missing"], 1)
        flip(next(a.data.glob("files/*")), 50_000)
        wait_for("the file is whole again", lambda: a.status()["files"]["missing"] == 0)
        self.talk("inbox", "--as", "bob", "--save", self.here / "saved")
        self.assertEqual((self.here / "saved/file").read_bytes(), content)

    def test_an_incomplete_backup_fails_and_displaces_no_good_one(self):
        (a,) = self.found("a")
        content = self.send_file("alice", "bob")
        backups = self.here / "backups"
        backups.mkdir()
        self.order("retention", "set", "--backups", "1s")
        good = self.order("backup", backups)[0]
        wait_for("that backup is too old", lambda: a.status()["retention"]["sure_ms"] > good["time_ms"] + 2000)
        name = whole_files(a)[0].name
        flip(whole_files(a)[0], 50_000)
        taken = self.try_order("backup", backups, "--json")
        said = json.loads(taken.stdout)
        self.assertEqual((taken.returncode, said["complete"], said["missing_files"]), (1, False, [name]))
        self.assertTrue(said["file"].endswith("Z-incomplete.backup") and pathlib.Path(good["file"]).exists())
        self.assertEqual(sum(event["kind"] == "backup" for entry in a.log() for event in entry["events"]), 1)

        restored = self.restore(said["file"], keep=("keys", "files"))
        self.assertEqual((restored.returncode, name in restored.stderr), (1, True))
        self.assertEqual(self.restore(good["file"], keep=("keys", "files")).returncode, 0)
        a.verify()
        self.serving(a)
        self.assertEqual(self.saved("bob"), [content])

    def test_files_that_a_restore_has_rolled_back_are_deleted(self):
        (a,) = self.found("a")
        content = self.send_file("alice", "bob")
        kept = whole_files(a)
        self.order("backup", self.here / "old")
        self.send_file("alice", "bob")
        (lost,) = set(whole_files(a)) - set(kept)
        flip(lost, 33)  # the index of its announcement, which the restored log will never reach
        self.restore(self.here / "old", keep=("keys", "files"))
        self.serving(a)
        wait_for("the deletion", lambda: sorted(a.data.glob("files/*")) == kept)
        self.assertEqual(self.saved("bob"), [content])

    def test_keys_from_before_the_first_file_open_all_files(self):
        (a,) = self.found("a")
        shutil.copytree(a.data / "keys", self.here / "first-keys")
        content = self.send_file("alice", "bob")
        self.order("backup", self.here / "log", "--without-files")
        a.stop()
        shutil.rmtree(a.data / "keys")
        shutil.copytree(self.here / "first-keys", a.data / "keys")
        self.assertNotIn("missing", self.restore(self.here / "log", keep=("keys", "files")).stderr)
        self.serving(a)
        self.assertEqual(self.saved("bob"), [content])
        without = self.restore(self.here / "log")
        self.assertEqual((without.returncode, "1 file is missing" in without.stderr), (0, True))


if __name__ == "__main__":
    unittest.main()
