"""Contents go, on real nodes: a person, single messages, whatever is over.

LIFE_S=60 LOAD_S=600 makes the run under load a long one.
"""
import fcntl
import json
import os
import pathlib
import shutil
import sys
import time
import unittest

from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.forensics import count_marks
from tests.system.support.node import PROMPT_RETENTION, Node, javascript
from tests.system.support.scale import scaled
from tests.system.support.talking import Talking
from tests.system.support.templates import NodeTemplate, once
from tests.system.support.visitors import batch, count_stored

MARK, KEPT = "mark-7f3a91", "kept-52c0e8"
PROFILE = """
const me = await Signet.open({ url: given[0], store: memoryStore(), profile: given[1] })
await me.addDevice()
console.log(me.permalink)
await me.close()
"""


def stored(node):
    """All messages that were accepted."""
    entries = [each["entry"] for each in node.log() if "batch" in each.get("entry", {})]
    return [each for entry in entries for each in entry["batch"]["messages"] if each["accepted"]]


class ThreeNodes(Talking):
    def setUp(self):
        self.cluster = self.enterContext(Cluster("abc", variables=PROMPT_RETENTION))
        self.signet, (self.node, self.other) = self.cluster.signet, self.cluster.followers()

    def tearDown(self):
        self.cluster.wait_until_all_follow()
        for each in self.cluster.members:
            self.assertEqual(each.stop(), 0)
            self.assertEqual(each.verify()["level"], "clean")

    def test_nothing_of_a_person_is_left(self):
        here = self.cluster.directory
        self.deploy_diary(here)
        self.meet()
        for each in self.cluster.members:  # whichever seals, its key is known
            self.signet("id", "publish", "alice", "--node", each.url)
        with_profile = javascript(PROFILE, self.node.url, MARK)
        self.send("bob", "alice", KEPT, "--privacy", "off")
        rounds = scaled(small=3, full=10)
        for _ in range(rounds):
            sent = self.send("him", "alice", MARK, "--count", 50, "--privacy", "off")
            self.send("alice", "him", MARK, "--count", 50, "--privacy", "off")
        for who, text in (("bob", "one"), ("him", MARK), ("him", "fail " + MARK)):
            self.send(who, "diary", text)
        wait_for("a dead letter", lambda: MARK in str(self.node.dead_letters("diary")), 60)
        seal = self.talk("seal", sent["index"], "--as", "alice", "--wait", 30)[-1]
        (here / "seal").write_text(json.dumps(seal))
        (here / "head").write_text(self.signet("seal", "head", "--data", self.node.data).stdout)
        self.cluster.wait_until_all_follow()
        before = {each: (each.data / "data.mdb").read_bytes() for each in self.cluster.members}
        self.assertGreater(min(count_marks(each.data, MARK.encode()) for each in before), 100 * rounds)

        self.other.kill()
        begun = time.monotonic()
        self.order("member", "erase", "him")
        self.order("member", "erase", with_profile)
        self.other.start()
        wait_for(
            "no mark in any file",
            lambda: not any(count_marks(each.data, MARK.encode(), raw) for each, raw in before.items()),
        )
        print(f"0 marks on three nodes, of which one was away, after {time.monotonic() - begun:.1f} s", file=sys.stderr)

        self.order("backup", "after", "--keys-kept-elsewhere")
        self.assertEqual([(here / "after").read_bytes().count(each.encode()) for each in (MARK, KEPT)], [0, 1])
        self.signet("restore", "after", "--data", "restored", "--name", "a", "--new-keys")
        self.assertIn("verify OK", self.signet("verify", "restored", "--checkpoint", "head").stdout)
        self.signet("seal", "verify", "seal")
        self.assertEqual(self.talk("seal", sent["index"], "--as", "alice")[-1], seal)
        self.send("bob", "alice", "goes on")
        self.assertEqual(self.stored_inbox("alice"), [KEPT, *["gone"] * 50 * rounds, "goes on"])
        self.send("bob", "diary", "two")
        wait_for("the bot remembers the others", lambda: "two after one" in self.stored_inbox("bob"))
        self.assertRaisesRegex(RuntimeError, "banned", self.send, "him", "alice", "back")
        self.assertRaisesRegex(RuntimeError, "not_for_here", self.send, "alice", "him", MARK)
        self.assertEqual(sum(each["erased"] for each in self.order("member", "list")), 2)

        self.other.stop()
        self.signet("recover", "--config", self.cluster.conf, "--name", self.other.name)
        self.other.start()
        wait_for(
            "the old store is named",
            lambda: "still contains deleted contents" in str(self.other.status().get("problems")),
        )

    def test_under_load_what_is_over_goes_and_nothing_else(self):
        life, load = int(os.environ.get("LIFE_S", 2)), int(os.environ.get("LOAD_S", scaled(small=5, full=8)))
        self.order(
            "retention", "set", "--read", f"{life}s", "--unread", f"{2 * life}s", "--events", f"{life}s", "--yes"
        )
        reader, sleeper, author = self.attach(self.other), self.attach(self.other, topics=()), self.attach(self.node)
        lives = {reader.identity.permalink.hex(): life, sleeper.identity.permalink.hex(): 2 * life}
        lanes = [author.lane(bytes.fromhex(each)) for each in lives]
        for _ in range(load * 25):
            for lane in lanes:
                self.assertEqual(count_stored(author.send(batch(author, lane, *[MARK.encode().ljust(256)] * 4))), 4)
            reader.drain(0.04)
        wait_for("the first ones are gone", lambda: all(each.get("gone") for each in stored(self.node)[:8]))
        for node in self.cluster.members:
            now = time.time()
            entries = {each["index"]: each["entry"] for each in node.log() if "entry" in each and each["applied"]}
            late, due = [], [0]
            for entry in filter(lambda each: "batch" in each, entries.values()):
                end = entry["time_ms"] / 1000 + lives[entry["batch"]["messages"][0]["recipient"]]
                if entry.get("let_go_by") in entries:
                    late.append(entries[entry["let_go_by"]]["time_ms"] / 1000 - end)
                elif "let_go_by" not in entry:
                    due.append(now - end)
            self.assertGreaterEqual(min(late), 0)
            print(
                f"{node.name}: {4 * len(late)} messages went {min(late):.1f} to {max(late):.1f} s after their end; "
                f"{4 * len(due) - 4} are there, at most {max(due):.1f} s beyond it",
                file=sys.stderr,
            )
        self.order("retention", "set", "--read", "1s", "--unread", "1s", "--events", "1s", "--yes")
        wait_for(
            "all is gone", lambda: not any(count_marks(each.data, MARK.encode()) for each in self.cluster.members), 120
        )
        self.assertEqual(self.node.status()["rows"]["security_events"], 1)  # the cluster's admission policy is kept


class OneNode(Talking):
    def setUp(self):
        self.node = self.enterContext(self.template().copy())
        self.signet = self.node.signet

    @once
    def template(self):
        with Node(echo=True, variables=PROMPT_RETENTION) as self.node:
            self.signet = self.node.signet
            self.meet()
            return NodeTemplate(self.node)

    def tearDown(self):
        self.assertEqual(self.node.stop(), 0)
        self.assertEqual(self.node.verify(), "verify OK")

    def test_people_take_back_ask_grant_and_empty(self):
        oops, late = self.send("alice", "bob", "oops"), self.send("alice", "bob", "late")
        self.assertRaisesRegex(
            RuntimeError, "no such message of yours", self.talk, "erase", "--as", "him", "--index", oops["index"]
        )
        self.talk("erase", "--as", "alice", "--index", oops["index"])
        self.assertEqual(self.stored_inbox("bob"), ["gone", "late"])
        wait_for("the acknowledgement", lambda: self.node.status()["rows"]["cursors"])
        which = ("--index", late["index"], "--link", late["link"])
        self.assertRaisesRegex(RuntimeError, "--ask", self.talk, "erase", "--as", "alice", *which)
        self.talk("erase", "--as", "alice", *which, "--ask", "bob")
        told = self.signet("inbox", "--as", "bob", "--node", self.node.url).stdout
        self.talk(*told.partition("agree: signet ")[2].replace("NAME", "bob").split())
        self.assertEqual(self.stored_inbox("bob"), ["gone", "gone", "signet.erase"])
        self.talk("erase", "--as", "bob", "--inbox")
        self.send("alice", "bob", "new")
        self.assertEqual(self.stored_inbox("bob"), ["gone"] * 3 + ["new"])

    def test_a_message_ends_also_before_a_bot_has_seen_it(self):
        self.order("bot", "pause", "echo")
        self.send("alice", "echo", MARK, "--ttl", "1s")
        self.send("alice", "echo", "lasts", "--ttl", "1h")
        wait_for("its end", lambda: stored(self.node)[0].get("gone"))
        self.order("bot", "resume", "echo")
        wait_for("the bot goes on", lambda: "lasts" in self.stored_inbox("alice"))
        self.assertNotIn(MARK, self.inbox("alice"))

    def test_finished_turns_go_and_the_one_that_is_remembered_stays(self):
        def gone():
            return ["let_go_by" in each["entry"] for each in self.node.log() if "turns" in each.get("entry", {})]

        self.deploy_diary(self.node.directory)
        for number, text in enumerate(("one", "two", "three"), 1):
            self.send("alice", "diary", text)
            wait_for("its turn", lambda: len(gone()) == number)
        self.order("retention", "set", "--turns", "1s")
        wait_for("two are gone", lambda: gone() == [True, True, False])
        self.send("alice", "diary", "four")
        wait_for("the third follows", lambda: gone() == [True, True, True, False])
        self.assertEqual(self.inbox("alice")[-1], "four after three")

    def test_compacting_gives_back_what_has_gone(self):
        self.send("alice", "bob", "x" * 20_000, "--count", 500)
        self.send("alice", "bob", "stays")
        self.assertGreater(self.node.status()["store"]["live_bytes"], 10_000_000)
        self.talk("erase", "--as", "bob", "--inbox", "--up-to", 500)
        wait_for("little is live", lambda: self.node.status()["store"]["live_bytes"] < 1_000_000)
        self.node.kill()
        self.assertLess(self.order("compact")[0]["after_bytes"], 1_000_000)
        self.node.start()
        self.assertEqual(self.stored_inbox("bob"), ["gone"] * 500 + ["stays"])

    def test_a_full_store_lets_go_and_takes_messages_again(self):
        self.node.stop()
        self.node.settings["storage.map_bytes"] = 64 << 20
        self.node.start()
        self.assertRaisesRegex(RuntimeError, "disk_full", self.send, "him", "bob", MARK.ljust(20_000), "--count", 4000)
        self.order("member", "erase", "him")
        wait_for("no mark", lambda: not count_marks(self.node.data, MARK.encode()), 60)
        if self.node.status()["replica"]["disk_low"]:  # the last commit has taken more than half of the reserve
            self.assertIn("signet compact", str(self.node.status()["problems"]))
            self.order("compact")
        self.assertEqual(self.send("alice", "bob", "again")["outcome"], "accepted")

    def test_rules_say_first_what_they_would_cost(self):
        self.send("alice", "bob", "waits", "--count", 3)
        time.sleep(1.1)
        for words, said in (
            (("--unread", "1s"), "3 at once, of 3 that wait in 1 inbox.*for a bot"),
            (("--unread", "1d"), "0 at once, of 3"),
            (("--read", "1d", "--backups", "1w"), "7 days against 1 day"),
            (("--read", "30"), "such as 30d"),
            ((), "give at least one TTL"),
        ):
            self.assertRaisesRegex(RuntimeError, said, self.order, "retention", "set", *words)
        self.assertEqual(set(self.order("retention", "show")[0]["lives_s"].values()), {0, 90 * 86400})

    def test_old_backups_of_this_cluster_go(self):
        folder = self.node.directory / "backups"
        folder.mkdir()
        back_up = "backup", folder, "--keys-kept-elsewhere"
        first = pathlib.Path(self.order(*back_up)[0]["file"])
        shutil.copy(first, folder / "named by hand")
        killed, running = (folder / f"signet-2020-01-0{day}T000000Z.backup.partial" for day in (1, 2))
        for partial in killed, running:
            partial.write_bytes(first.read_bytes()[:100])
            os.utime(partial, (0, 0))
        fcntl.flock(self.enterContext(running.open()), fcntl.LOCK_EX)
        self.order("retention", "set", "--backups", "1s")
        wait_for("it is deleted", lambda: time.sleep(1.1) or first.name in self.order(*back_up)[0]["deleted"])
        self.assertEqual([first.exists(), (folder / "named by hand").exists()], [False, True])
        self.assertEqual([killed.exists(), running.exists()], [False, True])

    def test_after_a_reboot_into_next_week_expiry_waits_for_the_operator(self):
        self.send("alice", "bob", "waits", "--ttl", "1d")
        self.node.stop()
        clock, usual = self.node.data / "clock", self.node.environment()
        clock.write_text("another-boot " + clock.read_text().partition(" ")[2])
        self.node.environment = lambda: {
            **usual,
            "LD_PRELOAD": str(next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))),
            "FAKETIME": "+7d",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
        }
        for _ in range(2):
            self.node.start()
            self.assertEqual(self.stored_inbox("bob"), ["waits"])
            self.assertIn("contents expire 7 days late", str(self.node.status()["problems"]))
            self.node.kill()
        self.node.start()
        self.order("clock", "accept")
        wait_for("its end", lambda: self.stored_inbox("bob") == ["gone"])


if __name__ == "__main__":
    unittest.main()
