"""After a restore from an old backup, what was deleted stays deleted, and senders and readers resume."""
import concurrent.futures
import json
import pathlib
import socket
import unittest
from unittest import mock

from tests.system.support.cluster import wait_for
from tests.system.support.node import javascript
from tests.system.support.operating import Operating

APP = """
const [url, store, to, text, count] = given
const me = await Signet.open({ url, store })
me.on('error', ({ code }) => console.error(code))
const heard = []
await new Promise((resolve) => {
  me.on('message', (message) => { if (heard.push(message.text) === Number(count)) resolve() })
  if (count === '0') resolve()
})
if (text) await me.send(to, text, { privacy: 'off' })
console.log(JSON.stringify({ me: me.permalink, heard }))
await me.close()
"""


def with_clock(offset):
    """A prefix for a command whose system clock is shifted."""
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    return "env", f"LD_PRELOAD={library}", "DONT_FAKE_MONOTONIC=1", f"FAKETIME={offset}"


class Deletions(Operating):
    def test_expiry_and_listed_erasures_are_applied_before_the_first_read(self):
        (a,) = self.found("a")
        self.send("alice", "bob", "stays")
        self.send("alice", "bob", "--ttl", "4s", "expires")
        unsent = self.send("alice", "bob", "unsent")
        self.send("him", "bob", "erased")
        self.send("bob", "alice", "emptied")
        self.order("backup", self.here / "old")
        later = self.send("alice", "bob", "unsent, and sent again after the restore")
        for each in unsent, later:
            self.talk("erase", "--as", "alice", "--index", each["index"])
        self.talk("erase", "--as", "alice", "--inbox")
        self.order("member", "erase", "him")
        self.order("retention", "set", "--records", "2s")  # the list must outlive pruning
        self.wait_for_pruning()
        wait_for("expiry", lambda: "expires" not in self.stored_inbox("bob"))
        a.stop()
        listed = self.here / "erasures.json"
        listed.write_bytes(self.try_order("retention", "erasures").stdout.replace("\n", "\r\n").encode("utf-8-sig"))

        self.assertIn("no erasure list was given", self.restore(self.here / "old").stderr)
        restored = self.restore(self.here / "old", "--erasures", listed, "--json")
        self.assertEqual((restored.returncode, restored.stderr, json.loads(restored.stdout)["erasures"]), (0, "", 4))
        a.start()
        with concurrent.futures.ThreadPoolExecutor() as pool:  # the first read does not wait for the command
            going_live = pool.submit(a.go_live)
            first = wait_for(
                "a login",
                lambda: self.try_talk("inbox", "--as", "bob", "--from", 1, "--json").stdout.count("position")
                and self.inbox("bob"),
            )
            going_live.result()
        self.assertEqual(first, ["stays", "gone", "gone", "gone"])
        self.assertEqual(self.stored_inbox("alice"), ["gone"])
        self.assertNotEqual(self.try_talk("send", "--as", "him", "--to", "bob", "back").returncode, 0)
        self.send("alice", "bob", "new")
        self.assertEqual(self.stored_inbox("bob")[4:], ["gone", "new"])
        self.assertEqual(len(self.order("retention", "erasures")[0]["erasures"]), 4)
        a.stop()
        a.verify()

    def test_a_person_whom_a_restore_erased_stays_on_the_list(self):
        (a,) = self.found("a")
        self.send("him", "bob", "erased")
        self.order("backup", self.here / "old")
        self.order("member", "erase", "him")
        listed = self.here / "erasures.json"
        listed.write_text(self.try_order("retention", "erasures").stdout)
        self.restore(self.here / "old", "--erasures", listed, "--erasures", listed)
        self.assertEqual(len(self.order("retention", "erasures")[0]["erasures"]), 1)  # not yet in the log
        self.serving(a)
        self.send("alice", "bob", "the restore is done")
        self.assertEqual(len(self.order("retention", "erasures")[0]["erasures"]), 1)
        self.order("retention", "set", "--records", "1s", "--backups", "1s")
        self.wait_for_pruning()
        self.assertEqual(
            [(each["what"], each["who"]) for each in self.order("retention", "erasures")[0]["erasures"]],
            [("person", self.permalink_of("him"))],
        )

    def test_an_erasure_that_a_restore_is_given_twice_is_listed_once(self) -> None:
        (a,) = self.found("a")
        unsent = [self.send("alice", "bob", "unsent") for _ in range(2)]
        self.order("backup", self.here / "old")
        for each in unsent:
            self.talk("erase", "--as", "alice", "--index", each["index"])
        self.talk("erase", "--as", "bob", "--inbox")
        (before,) = self.order("retention", "erasures")
        listed = self.here / "erasures.json"
        listed.write_text(json.dumps(before))
        self.restore(self.here / "old", "--erasures", listed, "--erasures", listed)
        self.serving(a)
        self.send("alice", "bob", "the restore is done")
        self.assertEqual(len(before["erasures"]), 3)
        self.assertCountEqual(self.order("retention", "erasures")[0]["erasures"], before["erasures"])

    def export(self, name):
        (self.here / name).write_text(self.try_order("retention", "erasures").stdout)
        return self.here / name

    def restore_and_serve(self, backup, *lists):
        done = self.restore(self.here / backup, *(word for each in lists for word in ("--erasures", each)))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.serving(self.node)

    def test_erasures_that_an_earlier_restore_missed_are_applied_to_a_later_backup(self):
        (a,) = self.found("a")
        self.send("alice", "bob", "emptied")
        self.order("backup", self.here / "old")
        self.send("alice", "bob", "--count", 2, "rolled back")
        unsent = self.send("him", "alice", "unsent")
        self.talk("erase", "--as", "him", "--index", unsent["index"])
        self.talk("erase", "--as", "bob", "--inbox")
        listed = self.export("list")
        self.restore_and_serve("old")
        self.send("bob", "bob", "at a position that the erasure names")
        self.order("backup", self.here / "later")
        self.restore_and_serve("later", listed)
        self.assertEqual(self.stored_inbox("bob"), ["gone", "at a position that the erasure names"])
        self.assertIn(unsent["link"], [each.get("link") for each in self.order("retention", "erasures")[0]["erasures"]])
        a.stop()
        a.verify()

    def test_an_inbox_that_was_emptied_after_a_restore_spares_what_that_restore_rolled_back(self):
        (a,) = self.found("a")
        self.send("alice", "bob", "emptied")
        self.order("backup", self.here / "old")
        self.send("alice", "bob", "only in the newer backup")
        self.order("backup", self.here / "newer")
        self.restore_and_serve("old")
        wait_for("the restore event", lambda: a.events("restore"))
        self.send("him", "bob", "--count", 2, "emptied too")
        self.order("backup", self.here / "since")
        self.order("retention", "set", "--events", "1s")
        wait_for("the deletion of other events", lambda: not a.events("login_ok"), 60)
        self.talk("erase", "--as", "bob", "--inbox")
        listed = self.export("list")
        for backup, expected in 2 * (("newer", ["gone", "only in the newer backup"]), ("since", ["gone"] * 3)):
            self.restore_and_serve(backup, listed)
            self.assertEqual(self.stored_inbox("bob"), expected)
            listed = self.export("list")  # only the newest list is kept
            self.restore(self.here / "old", "--erasures", listed)
            self.assertCountEqual(
                self.order("retention", "erasures")[0]["erasures"], json.loads(listed.read_text())["erasures"]
            )
        self.serving(a)
        a.stop()
        a.verify()

    def test_a_node_that_starts_late_erases_no_message_that_is_newer_than_the_restore(self):
        a, b, c = self.found("abc")
        self.send("alice", "bob", "emptied")
        self.order("backup", self.here / "old")
        self.send("alice", "bob", "--count", 2, "rolled back")
        self.talk("erase", "--as", "bob", "--inbox")
        listed = self.export("list")
        for self.node in c, b, a:
            self.assertEqual(
                self.restore(self.here / "old", "--name", self.node.name, "--erasures", listed).returncode, 0
            )
        self.serving(a, b)
        self.send("him", "bob", "new")
        self.serving(a, b, c)
        self.send("him", "bob", "newer")
        self.assertEqual(self.stored_inbox("bob"), ["gone", "new", "newer"])
        # Every node has logged the erasure, but the list has it once.
        self.assertEqual(self.order("retention", "erasures")[0]["erasures"], json.loads(listed.read_text())["erasures"])

    def test_the_wrong_clock_of_one_restored_node_deletes_nothing_and_does_not_keep_it_from_serving(self):
        a, b, c = self.found("abc")
        self.send("alice", "bob", "--ttl", "100d", "unexpired")
        self.order("backup", self.here / "old")
        ahead = with_clock("+400d")
        for is_corrected in True, False:
            for self.node in c, b, a:
                self.cluster.command_prefix = ahead if self.node is c else ()
                self.assertEqual(self.restore(self.here / "old", "--name", self.node.name).returncode, 0)
            c.command_prefix = () if is_corrected else ahead
            # The others wait much longer before they start an election, so the node with the wrong clock leads.
            c.start(SIGNET_CLUSTER_ELECTION_MS="200")
            for node in a, b:
                node.start(SIGNET_CLUSTER_ELECTION_MS="5000")
            self.serving(a, b, c)
            wait_for("a login", lambda: self.try_talk("inbox", "--as", "bob").returncode == 0)
            self.assertEqual(self.stored_inbox("bob"), ["unexpired"])

    def test_a_restored_node_whose_clock_is_behind_serves_nothing_until_a_majority_of_the_clocks_agrees(self):
        a, b, c = self.found("abc")
        self.send("alice", "bob", "--ttl", "5d", "expired")
        self.order("backup", self.here / "old")
        for self.node in c, b, a:
            self.node.command_prefix = self.cluster.command_prefix = with_clock("-30d" if self.node is a else "+20d")
            self.assertEqual(self.restore(self.here / "old", "--name", self.node.name).returncode, 0)
        for node in a, b:
            node.start()
        wait_for("the reason", lambda: "a majority of the clocks must agree" in str(a.status().get("problems")))
        self.assertNotEqual(a.go_live("--wait", 1, check=False).returncode, 0)
        self.assertNotEqual(self.try_talk("inbox", "--as", "bob").returncode, 0)
        self.serving(a, b, c)
        self.assertEqual(self.stored_inbox("bob"), ["gone"])

    def test_a_restore_warns_of_erasures_that_no_list_covers(self):
        (a,) = self.found("a")
        self.order("retention", "set", "--records", "1s", "--backups", "1s")
        unsent = self.send("alice", "bob", "unsent")
        self.order("backup", self.here / "old")
        early = self.export("early")
        self.talk("erase", "--as", "alice", "--index", unsent["index"])
        self.wait_for_pruning()
        wait_for(
            "an empty list",
            lambda: self.send("bob", "bob", "later") and not self.order("retention", "erasures")[0]["erasures"],
            60,
        )
        again = self.try_talk("erase", "--as", "alice", "--index", unsent["index"])
        self.assertEqual((again.returncode, "no longer know whether it was read" in again.stderr), (0, True))
        self.order("retention", "set", "--backups", "1y")
        late = self.export("late")
        for words in ("--erasures", late), ("--erasures", late, "--erasures", early):
            self.assertIn("the erasure list may lack", self.restore(self.here / "old", *words).stderr)

    def test_a_restore_warns_if_the_list_may_know_the_messages_of_its_backup_under_other_links(self):
        (a,) = self.found("a")
        self.order("backup", self.here / "old")
        self.send_file("alice", "bob")
        original = self.send("alice", "bob", "renumbered")
        self.order("backup", self.here / "rolled back")
        self.restore_and_serve("old")
        wait_for("the restore event", lambda: a.events("restore"))
        self.try_talk("send", "--as", "alice", "--to", "bob", "new")
        self.order("backup", self.here / "since")
        before = self.export("before")
        resent = self.talk("inbox", "--as", "bob")[0]
        self.assertEqual((resent["text"], resent["link"] == original["link"]), ("renumbered", False))
        self.talk("erase", "--as", "bob", "--index", resent["index"], "--link", resent["link"])
        after = self.export("after")
        cases = ("rolled back", after), ("rolled back", before), ("old", after), ("since", after)
        warnings = [self.restore(self.here / backup, "--erasures", listed).stderr for backup, listed in cases]
        self.assertIn("may be readable again, because this backup can hold them under other links", warnings[0])
        self.assertEqual(warnings[1:], [""] * 3)

    def test_a_bad_list_restores_nothing(self):
        (a,) = self.found("a")
        self.order("backup", self.here / "old")
        good = self.try_order("retention", "erasures").stdout
        without_checksum = json.dumps({name: value for name, value in json.loads(good).items() if name != "checksum"})
        for text, why in (
            (good[:-10], "truncated"),
            (good.replace('"since_ms":0', '"since_ms":1'), "checksum does not match"),
            (without_checksum.replace(self.cluster.id, "ab" * 16), "belongs to cluster"),
            ("[" * 100_000, "nested"),
        ):
            (self.here / "list").write_text(text)
            done = self.signet(
                "restore",
                self.here / "old",
                "--data",
                self.here / "new",
                "--new-keys",
                "--erasures",
                self.here / "list",
                check=False,
            )
            self.assertEqual((done.returncode, why in done.stderr, (self.here / "new").exists()), (73, True, False))


class Clients(Operating):
    def app(self, to="", text="", count=0):
        return json.loads(javascript(APP, self.node.url, str(self.here / "app.store"), to, text, str(count)))

    def test_a_restore_warns_if_the_backup_may_announce_deleted_encryption_keys(self) -> None:
        (a,) = self.found("a")
        self.order("backup", self.here / "old")
        a.stop()
        faketime = str(next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")))
        for age, warns in ("+6d", False), ("+8d", True):
            later = ("env", f"LD_PRELOAD={faketime}", f"FAKETIME={age}", "FAKETIME_DONT_FAKE_MONOTONIC=1")
            with mock.patch.object(self.cluster, "command_prefix", later):
                restored = self.restore(self.here / "old")
            self.assertEqual((restored.returncode, "encryption keys" in restored.stderr), (0, warns), restored.stderr)

    def test_a_lost_file_drops_no_text_behind_it_and_a_reader_sees_reused_numbers(self):
        (a,) = self.found("a")
        self.send("alice", "bob", "first")
        self.order("backup", self.here / "old")
        self.send_file("alice", "bob")
        self.send("alice", "bob", "--count", 3, "kept")
        self.assertEqual(len(self.talk("inbox", "--as", "bob")), 5)
        self.restore(self.here / "old")
        self.serving(a)
        sent = self.try_talk("send", "--as", "alice", "--to", "bob", "new")
        self.assertEqual(sent.returncode, 0)
        self.assertIn("to bob is lost, because the restored cluster refuses it (file_missing)", sent.stderr)
        self.assertEqual([each["text"] for each in self.talk("inbox", "--as", "bob")], ["kept"] * 3 + ["new"])

    def test_an_unsent_message_behind_a_lost_file_gets_no_new_link(self):
        (a,) = self.found("a")
        self.send("alice", "bob", "first")
        self.order("backup", self.here / "old")
        self.send_file("alice", "bob")
        by_index, by_link = (self.send("alice", "bob", "unsent") for _ in range(2))
        self.send("alice", "bob", "kept")
        self.talk("erase", "--as", "alice", "--index", by_index["index"])
        self.talk("erase", "--as", "alice", "--index", by_link["index"], "--link", by_link["link"])
        self.restore(self.here / "old")
        self.serving(a)
        self.send("alice", "bob", "new")
        self.assertEqual(self.stored_inbox("bob"), ["first", "kept", "new"])

    def test_a_message_that_its_recipient_has_erased_gets_no_new_link(self):
        (a,) = self.found("a")
        self.order("backup", self.here / "old")
        self.send_file("alice", "bob")
        erased = self.send("alice", "bob", "erased")
        self.send("alice", "bob", "kept")
        self.talk("erase", "--as", "bob", "--index", erased["index"])
        (self.here / "list").write_text(self.try_order("retention", "erasures").stdout)
        self.restore(self.here / "old", "--erasures", self.here / "list")
        self.serving(a)
        self.send("alice", "bob", "new")
        self.assertEqual(self.stored_inbox("bob"), ["kept", "new"])

    def test_one_login_publishes_all_key_rotations_that_a_restore_has_rolled_back(self):
        (a,) = self.found("a")
        self.order("backup", self.here / "old")
        for _ in range(4):
            self.talk("id", "rotate", "alice")
        self.restore(self.here / "old")
        self.serving(a)
        self.talk("id", "publish", "alice", "--privacy", "required")
        self.send("bob", "alice", "--privacy", "required", "to the newest key")
        self.assertEqual(self.stored_inbox("alice"), ["to the newest key"])

    def test_an_app_reads_an_inbox_that_has_grown_past_its_old_position(self):
        (a,) = self.found("a")
        me = self.app()["me"]
        self.order("backup", self.here / "old")
        self.send("alice", me, "--privacy", "off", "--count", 2, "before")
        self.assertEqual(self.app(count=2)["heard"], ["before"] * 2)
        self.restore(self.here / "old")
        self.serving(a)
        self.send("bob", me, "--privacy", "off", "--count", 2, "from bob")
        self.send("him", me, "--privacy", "off", "from him")
        self.assertEqual(self.app(count=3)["heard"], ["from bob"] * 2 + ["from him"])

    def test_an_app_does_not_wait_long_for_a_shorter_inbox_after_an_outage(self):
        (a,) = self.found("a")
        me = self.app()["me"]
        self.order("backup", self.here / "old")
        self.send("alice", me, "--privacy", "off", "--count", 2, "before")
        self.app(count=2)
        self.restore(self.here / "old")
        self.serving(a)
        # Eight attempts fail before each one that reaches the node. The pauses are recorded instead of made.
        program = """
const [url, path, module, deadPort] = given
const { Attachment } = await import(module)
const pauses = []
Math.random = () => 1
Attachment.prototype.pause = async (ms) => pauses.push(ms)
const me = await Signet.open({ url: [...Array(8).fill(`mqtt://127.0.0.1:${deadPort}`), url], store: path })
me.on('message', () => {})
me.on('error', () => {})
while (pauses.length < 9) await new Promise((resolve) => setTimeout(resolve, 20))
await me.close()
console.log(JSON.stringify(pauses))
"""
        module = pathlib.Path(__file__).resolve().parents[3] / "clients/javascript/src/attachment.js"
        with socket.socket() as deaf:
            deaf.bind(("127.0.0.1", 0))
            said = javascript(program, a.url, str(self.here / "app.store"), str(module), str(deaf.getsockname()[1]))
        self.assertEqual(json.loads(said)[7:9], [60_000, 4_000])

    def test_an_app_writes_on_although_the_cluster_has_lost_proven_messages(self):
        (a,) = self.found("a")
        bob = self.permalink_of("bob")
        self.app()
        self.order("backup", self.here / "old")
        proven = """
const [url, path, to] = given
const me = await Signet.open({ url, store: path })
await me.send(to, 'lost', { privacy: 'off' })
const { readFileSync } = await import('node:fs')
while (!/"answered\\/\\d+":null/.test(readFileSync(path, 'utf8'))) await new Promise((resolve) => setTimeout(resolve, 100))
await me.close()
"""
        javascript(proven, a.url, str(self.here / "app.store"), bob)
        self.assertEqual([each["text"] for each in self.talk("inbox", "--as", "bob")], ["lost"])
        self.restore(self.here / "old")
        self.serving(a)
        self.app(bob, "goes on")
        self.assertEqual([(each["n"], each["text"]) for each in self.talk("inbox", "--as", "bob")], [(1, "goes on")])


if __name__ == "__main__":
    unittest.main()
