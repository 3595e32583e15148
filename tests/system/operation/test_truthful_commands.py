"""Exit code 0 means that the work was done, and only a matching link proves that a message was accepted."""
import json
import shutil
import subprocess
import unittest

from tests.system.support.cluster import wait_for
from tests.system.support.node import binary
from tests.system.support.operating import Operating


class Commands(Operating):
    def setUp(self):
        self.found("a")

    def run_with(self, *words, **how):
        env = {**self.cluster.environment(), "SIGNET_NODE": self.node.url}
        return subprocess.run(
            [binary(), *map(str, words)],
            env=env,
            **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **how},
            timeout=60,
        )

    def publish(self, batch, token=None):
        token = token or self.run_with("token", "--as", "alice", "--options").stdout.decode().split()
        command = [
            "mosquitto_pub",
            "-h",
            "127.0.0.1",
            "-p",
            str(self.node.mqtt),
            *token,
            "-q",
            "1",
            "-t",
            "signet/v1/outbox",
            "-s",
        ]
        return subprocess.run(command, input=batch, capture_output=True, timeout=60).returncode

    def encode(self, to, *words):
        return self.run_with("encode", "--as", "alice", "--to", to, *words).stdout

    def test_output_that_cannot_be_written_is_a_failure(self):
        self.send("alice", "bob", "unread")
        data = ("--data", self.node.data)
        with open("/dev/full", "w") as full:
            for words in (
                ("log", self.node.data),
                ("token", "--as", "alice"),
                ("id", "show"),
                ("status", *data),
                ("retention", "erasures", *data),
                ("member", "invite", *data),
                ("inbox", "--as", "bob"),
                ("--help",),
            ):
                self.assertEqual(self.run_with(*words, stdout=full).returncode, 71, words)
        self.assertEqual([each["text"] for each in self.talk("inbox", "--as", "bob")], ["unread"])
        printed = self.order("member", "invite")[0]["number"]
        self.assertEqual([each["number"] for each in self.order("member", "invitations")], [printed])

    def test_input_is_sent_or_refused(self):
        send = ("send", "--as", "alice", "--to", "bob")
        self.assertEqual(self.run_with(*send, input=b"piped").returncode, 73)
        self.assertEqual(self.run_with(*send, "--lines", "argument", input=b"piped").returncode, 73)
        self.assertEqual(self.run_with(*send, "-", input=b"piped").returncode, 0)
        self.assertEqual(self.run_with(*send, stdin=subprocess.DEVNULL).returncode, 0)
        encode = ("encode", *send[1:])
        for words, said in (
            ((*send, "-"), b"exceeds 196608 bytes"),
            ((*send, "--file", __file__, "-"), b"exceeds 196608 bytes"),
            ((*send, "--lines"), b"line 1 of standard input exceeds"),
            ((*send, "--lines", "--count", 2), b"exceeds 4194304 bytes"),
            ((*send, "text", "--count", 4_000_000_000), b"--count can be at most"),
            ((*encode, "-"), b"exceeds 196608 bytes"),
            ((*encode, "--lines"), b"exceeds 4194304 bytes"),
            (("decode",), b"the rest of standard input was not read"),
        ):
            with open("/dev/zero", "rb") as endless:
                done = self.run_with(*words, stdin=endless)
            self.assertEqual((done.returncode, said in done.stderr), (1, True), (words, done.stderr))
        self.assertEqual(self.inbox("bob"), ["piped", ""])
        for bad in b"zz", b"0":
            self.assertEqual(self.run_with("decode", "--hex", input=bad).returncode, 1)
        self.assertEqual(self.try_order("member", "quota", "", "--inbox-bytes", "1").returncode, 73)

    def test_a_limit_leaves_the_rest_of_a_delivery_unacknowledged(self):
        self.run_with("send", "--as", "alice", "--to", "bob", "--lines", input=b"1\n2\n3\n4\n")
        self.assertEqual([each["text"] for each in self.talk("inbox", "--as", "bob", "--limit", 1)], ["1"])
        self.talk("erase", "--as", "alice", "--index", *self.last_of_bob())  # which is refused once it is acknowledged
        rest = self.try_talk("inbox", "--as", "bob", "--json")
        self.assertEqual(
            ([json.loads(each).get("text") for each in rest.stdout.splitlines()], rest.stderr), (["2", "3", None], "")
        )

    def last_of_bob(self):
        entry = [each for each in self.node.log() if each.get("entry", {}).get("kind") == "batch_accepted"][-1]
        return entry["index"], "--link", entry["entry"]["batch"]["messages"][-1]["link"]

    def test_a_stock_client_loses_nothing_silently(self):
        self.assertEqual(self.publish(self.encode("bob", "first")), 0)
        self.encode("bob", "never published")
        self.assertEqual(self.publish(self.encode("bob", "third")), 0)
        self.assertEqual(self.inbox("bob"), ["first", "never published", "third"])
        self.assertNotEqual(self.publish(self.encode("ab" * 32, "to nobody", "--privacy", "off")), 0)

    def test_a_pruned_number_swallows_no_other_message(self):
        self.send("alice", "bob", "one")
        home, copy = self.cluster.home, self.here / "copy"
        shutil.copytree(home, copy)
        self.send("alice", "bob", "--count", 3, "more")
        unconfirmed = self.run_with("encode", "--as", "him", "--to", "bob", "--count", 1000, "confirmed later").stdout
        token = self.run_with("token", "--as", "him", "--options").stdout.decode().split()
        self.assertEqual(self.publish(unconfirmed, token), 0)
        self.talk("erase", "--inbox", "--as", "bob")
        start = self.node.replica()["applied_index"]
        self.order("retention", "set", "--records", "2s")
        wait_for(
            "pruning",
            lambda: self.send("bob", "alice", "later") and self.node.status()["retention"]["folded_up_to"] > start + 15,
            60,
        )
        self.send("him", "bob", "goes on")
        shutil.rmtree(home)
        copy.rename(home)
        sent = self.try_talk("send", "--as", "alice", "--to", "bob", "another second one")
        self.assertEqual((sent.returncode, "fork" in sent.stderr), (1, True))

    def test_a_damaged_list_of_aliases_is_not_overwritten(self):
        self.signet("id", "alias", "first", "ab" * 32)
        file = self.cluster.home / "aliases.json"
        file.write_text(damaged := file.read_text().replace("}", ",}"))
        self.assertEqual(
            (self.signet("id", "alias", "second", "cd" * 32, check=False).returncode, file.read_text()), (73, damaged)
        )


if __name__ == "__main__":
    unittest.main()
