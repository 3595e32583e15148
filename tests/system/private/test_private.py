"""Private messages as nodes hold them, and between our clients and one that was written from the protocol alone."""
import array
import base64
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import unittest
from mmap import PAGESIZE

from tests.system.client.signet_client.client import READERS, SIGNAL
from tests.system.support.altering_relay import AlteringRelay
from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.forensics import opened
from tests.system.support.node import SOURCE, Node, binary, javascript
from tests.system.support.scale import scaled
from tests.system.support.talking import Talking
from tests.system.support.templates import NodeTemplate, once
from tests.system.support.visitors import ROLES, envelope

from tests.vectors import boxes

ECHO = """
const me = await Signet.open({ url: given[0], store: given[1], privacy: 'required' })
if (given[2]) await me.send(given[2], 'from JavaScript')
else await new Promise((resolve) => me.on('error', ({ reason }) => console.log(reason)).on('message', ({ text }) => resolve(console.log(text))))
await me.close()
"""


def text_of(raw):
    return base64.urlsafe_b64encode(raw).decode().rstrip("=")


def used_ranges(pagemap, first, end):
    """The runs of pages that are present or swapped, which bits 63 and 62 of their entries say."""
    entries = array.array("Q", os.pread(pagemap.fileno(), (end - first) // PAGESIZE * 8, first // PAGESIZE * 8))
    for is_used, pages in itertools.groupby(entries, lambda entry: entry >> 62 != 0):
        size = len(list(pages)) * PAGESIZE
        if is_used:
            yield first, size
        first += size


def memory_of(process):
    directory = pathlib.Path(f"/proc/{process.pid}")
    with (directory / "mem").open("rb", 0) as memory, (directory / "pagemap").open("rb", 0) as pagemap:
        for line in (directory / "maps").read_text().splitlines():
            first, end = (int(each, 16) for each in line.split()[0].split("-"))
            if line.split()[1].startswith("rw") and end - first < 1 << 30:  # not the shadow of a sanitizer
                for address, size in used_ranges(pagemap, first, end):
                    try:
                        yield os.pread(memory.fileno(), size, address)
                    except OSError:
                        pass  # unmapped meanwhile


class Private(Talking):
    @once
    def template_with_people(self):
        self.node = self.enterContext(Node(echo=True))
        self.signet = self.node.signet
        self.meet()
        return NodeTemplate(self.node)

    def alone(self):
        self.node = self.enterContext(self.template_with_people().copy())
        self.signet = self.node.signet

    def test_nodes_hold_nothing_of_what_a_school_writes(self):
        cluster = self.enterContext(Cluster("abc"))
        self.signet, self.node = cluster.signet, cluster["a"]
        self.order("bot", "deploy", pathlib.Path(binary()).parent / "bots/bot_room")
        mark, control = b"MarkOfTheSchool", b"WrittenInTheClear"
        subprocess.run(
            [
                SOURCE / "clients/javascript/tests/run",
                "script",
                "school",
                mark,
                str(scaled(small=10, full=30)),
                str(scaled(small=100, full=1000)),
                *(each.url for each in cluster.members),
            ],
            check=True,
        )
        self.meet()
        self.send("alice", "bob", mark.decode())
        self.send("alice", "bob", control.decode() * 200, "--count", 50, "--privacy", "off")
        self.stored_inbox("bob")
        forms = [mark, mark.hex().encode(), *(base64.urlsafe_b64encode(mark[at : at + 12]) for at in range(3))]
        controls = dict.fromkeys(("memory", "files", "backup", "log"), 0)
        backups = {each: cluster.directory / f"{each.name}.backup" for each in cluster.members}
        for each, backup in backups.items():
            self.signet("backup", backup, "--data", each.data, "--keys-kept-elsewhere")
        for each, backup in backups.items():
            places = {"memory": list(memory_of(each.process)), "backup": [backup.read_bytes()]}
            self.assertTrue(any(cluster.id.encode() in part for part in places["memory"]))
            each.stop()
            places["files"] = [path.read_bytes() for path in (each.logfile, *each.data.rglob("*")) if path.is_file()]
            store = (each.data / "data.mdb").read_bytes()
            places["files"] += opened(store, store)
            places["log"] = [self.signet("log", each.data, "--json", "--contents").stdout.encode()]
            for place, parts in places.items():
                self.assertEqual(sum(part.count(form) for part in parts for form in forms), 0, place)
                controls[place] += sum(part.count(control) + part.count(control.hex().encode()) for part in parts)
            each.verify()
        print("0 marks; of a text in the clear:", controls)
        self.assertTrue(controls["files"] and controls["log"] and controls["backup"])

    def test_an_independent_client_reads_and_writes(self):
        self.alone()
        client = self.attach(self.node, topics=(*ROLES, READERS, SIGNAL))
        me, secret, store = client.identity.permalink, os.urandom(32), self.node.directory / "store"
        key = boxes.sodium.crypto_scalarmult_base(secret)
        good = dict(seed=client.key.seed, cluster=client.cluster, who=me, key=key, step=2)
        for change, error in (
            ({}, None),
            ({}, None),
            ({"step": 1}, "version_conflict"),
            ({"key": me}, "version_conflict"),
            ({"who": key}, "not_authorized"),
            ({"cluster": bytes(16)}, "bad_signature"),
            ({"seed": key}, "unknown_identity"),
            ({"key": b""}, "malformed"),
        ):
            self.assertEqual(
                client.ask_desk(READERS, publish=text_of(boxes.make_reader(**good | change))).get("error"), error
            )
        self.assertEqual(
            client.ask_desk(SIGNAL, to=me.hex(), payload=text_of(bytes(4097))),
            {"error": "malformed", "field": "payload"},
        )
        self.send("alice", me.hex(), "from C++")
        javascript(ECHO, self.node.url, store, me.hex())
        for got, text in zip(client.messages(2), (b"from C++", b"from JavaScript")):
            place = {
                name: got["fields"][name]
                for name in ("clusterId", "author", "recipient", "n", "previous", "timeMs", "expiresMs")
            }
            self.assertEqual(
                boxes.open_box(got["content"], place | {"signingKey": got["key"]}, secret)[:2], (text, b"text")
            )
            record = client.ask_desk(READERS, people=[got["author"].hex()])["people"][0]["records"][0]
            lane, k = client.lane(got["author"]), os.urandom(32)
            moved = lane.next(got["content"], kind="signet.private")
            place |= dict(author=me, recipient=got["author"], signingKey=client.key.public, n=2, previous=lane.link)
            head = boxes.head_for(k, [boxes.key_in(base64.urlsafe_b64decode(record + "=="), client.cluster)])
            box = boxes.make_box(k, head, place, boxes.padded(b"from Python", b"text", b"", b"", b""))
            client.send(
                envelope.Batch(client.key, [moved, lane.next(box, kind="signet.private", time_ms=place["timeMs"])])
            )
        self.assertEqual(
            [each.get("unreadable") or each["text"] for each in self.talk("inbox", "--as", "alice")],
            ["moved", "from Python"],
        )
        self.assertEqual(javascript(ECHO, self.node.url, store).splitlines(), ["moved", "from Python"])

    def test_the_command_says_what_goes_in_the_clear(self):
        self.alone()
        words = ("send", "--as", "alice", "--node", self.node.url, "hello", "--to")
        self.assertIn("the nodes that run it can read", self.signet(*words, "echo").stderr)
        self.assertEqual(
            json.loads(self.signet(*words, "echo", "--privacy", "required", "--json", check=False).stdout)["error"],
            "not_private",
        )
        self.assertTrue(self.send("alice", "bob", "one")["private"])
        self.signet("token", "--as", "bob", "--node", self.node.url)
        self.assertTrue(self.send("alice", "bob", "after a token")["private"])
        self.talk("id", "publish", "bob", "--privacy", "off")
        self.assertIn("have asked for plaintext", self.signet(*words, "bob").stderr)
        self.talk("id", "publish", "bob", "--privacy", "preferred")
        elsewhere = shutil.copytree(
            self.node.home, self.node.directory / "elsewhere", ignore=shutil.ignore_patterns("bob")
        )
        bob = self.talk("id", "rotate", "bob")[0]["permalink"]
        self.assertIn("has a new device", self.signet(*words, bob, "--home", elsewhere).stderr)
        self.assertEqual(
            [(each["text"], each["private"]) for each in self.talk("inbox", "--as", "bob")],
            [("one", True), ("after a token", True), ("hello", False), ("hello", True)],
        )

        self.check_that_plaintext_needs_a_request()

    def check_that_plaintext_needs_a_request(self):
        mark = b"NobodyHasAskedForThis"

        def attempt(command, to, *words, url=self.node.url):
            words = (command, "--as", "alice", "--to", to, mark.decode(), "--node", url, *words)
            done = self.signet(*words, check=False, text=False)
            return done.returncode, done.stdout, done.stderr.decode()

        keyless = self.attach(self.node).identity.permalink.hex()
        seen = []
        with AlteringRelay(self.node.address, b'"bot":false', b'"bot": true', watch=seen.append) as liar:
            for words in ("send",), ("encode",), ("send", "--file", __file__):
                code, _, said = attempt(words[0], keyless, *words[1:], url=liar.url)
                self.assertEqual(code, 1, words)
                self.assertRegex(said, "signet id publish NAME --privacy off.* use --privacy off")
                self.assertIn("not_for_here", attempt(words[0], "ab" * 32, *words[1:], url=liar.url)[2])
            code, batch, _ = attempt("encode", "him", url=liar.url)
            self.assertEqual((code, mark in batch), (0, False))
        self.assertNotIn(mark, b"".join(seen))
        # The relay is gone, so no node can be asked.
        self.assertIn("use --privacy off", attempt("encode", "him", url=liar.url)[2])
        self.assertIn(mark, attempt("encode", "echo", url=liar.url)[1])
        self.assertIn(mark, attempt("encode", keyless, "--privacy", "off", url=liar.url)[1])

        self.signet("id", "new", "stock")
        self.talk("id", "publish", "stock", "--privacy", "off")
        self.talk("id", "rotate", "stock")
        self.assertFalse(self.send("alice", "stock", "asked for")["private"])
        self.signet("id", "new", "piped")
        self.signet("token", "--as", "piped", "--node", self.node.url)
        environment = {**self.node.environment(), "SIGNET_PRIVACY": "off"}
        for _ in range(2):
            self.assertTrue(self.send("alice", "piped", "for signet decode")["private"])
            publish = [binary(), "id", "publish", "piped", "--node", self.node.url]
            subprocess.run(publish, env=environment, check=True, capture_output=True)

    def test_a_queued_message_is_encrypted_for_the_key_that_its_recipient_has_when_it_leaves(self):
        self.alone()
        self.send("alice", "bob", "first")
        self.signet("member", "quota", "--messages-per-day", "1", "--data", self.node.data)
        queued = self.signet("send", "--as", "alice", "--to", "bob", "queued", "--node", self.node.url, check=False)
        self.assertNotEqual(queued.returncode, 0)
        shutil.rmtree(self.node.home / "identities/bob/reading")
        self.talk("id", "publish", "bob")
        self.signet("member", "quota", "--messages-per-day", "100", "--data", self.node.data)
        self.send("alice", "bob", "last")
        self.assertEqual(self.stored_inbox("bob"), ["signet.private", "queued", "last"])

    def test_a_message_counts_once_although_it_was_encrypted_again_twice_after_its_acceptance(self):
        self.alone()

        def send_through_relay(text, old, new):
            with AlteringRelay(self.node.address, old, new) as relay:
                words = ("send", "--as", "alice", "--to", "bob", text, "--node", relay.url, "--timeout", 2)
                self.assertNotEqual(self.signet(*words, check=False).returncode, 0)

        send_through_relay("first", b"signet/v1/receipts", b"signet/v1/nowhere!")
        (first,) = wait_for("the first version", lambda: self.talk("inbox", "--as", "bob", "--wait", 0))
        for text in "second", "third":
            shutil.rmtree(self.node.home / "identities/bob/reading")
            self.talk("id", "publish", "bob")
            # A lagging node still shows an empty lane.
            send_through_relay(text, f'"n":1,"link":"{first["link"]}'.encode(), b'"n":0,"link":"' + b"0" * 64)
        self.send("alice", "bob", "last")
        self.assertEqual(self.stored_inbox("bob"), ["signet.private", "second", "third", "last"])

    def test_the_command_renews_and_forgets_its_keys(self):
        self.alone()
        self.send("alice", "bob", "to the old key")
        [key] = (self.node.home / "identities/bob/reading").iterdir()
        key = key.rename(key.with_name(key.name[:33] + "1"))
        for _ in range(2):
            self.talk("id", "publish", "bob")
        key.with_suffix(".ended").write_bytes(bytes(len(key.with_suffix(".ended").read_bytes())))
        self.send("alice", "bob", "to the new key")
        self.assertEqual(
            [each["text"] for each in self.talk("inbox", "--as", "bob")], ["to the old key", "to the new key"]
        )
        self.assertEqual(self.stored_inbox("bob"), ["signet.private", "to the new key"])


if __name__ == "__main__":
    unittest.main()
