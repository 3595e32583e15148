"""Seals of a running node, checked offline by an implementation that shares no code with ours; and a bot that hands one on."""
import json
import os
import pathlib
import time
import unittest

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import Client
from tests.system.support.cluster import wait_for
from tests.system.support.node import Node
from tests.vectors.verify_envelope import Refused, open_seal

BOTS = pathlib.Path(os.environ["SIGNET_BOTS"])


class Seals(unittest.TestCase):
    def setUp(self):
        self.node = Node()
        self.addCleanup(self.node.__exit__, None, None, None)
        self.node.start()

    def person(self):
        client = Client(self.node.address, envelope.Identity(), node_key=self.node.node_key)
        self.addCleanup(client.close)
        client.login()
        client.subscribe()
        return client

    def heads(self):
        return [entry["entry"] for entry in self.node.log() if entry.get("entry", {}).get("kind") == "tree_head_signed"]

    def keep(self, name, text):
        file = self.node.directory / name
        file.write_text(text)
        return file

    def test_a_message_is_proven_offline_and_a_kept_head_checks_the_log(self):
        alice = self.person()
        lane = alice.lane(alice.identity.permalink)
        batch = envelope.Batch(alice.key, [lane.next(b"I owe you one")])
        receipt, _ = alice.send(batch)
        outcome = receipt["outcomes"][0]
        text = self.node.signet("seal", outcome["index"], "--data", self.node.data).stdout
        seal = json.loads(text)
        self.assertEqual(seal["message"], batch.links[0].hex())
        self.assertEqual(json.loads(self.node.signet("seal", seal["message"], "--data", self.node.data).stdout), seal)
        open_seal(seal, [self.node.node_key])  # all that a client knows of a cluster
        with self.assertRaises(Refused):
            open_seal({**seal, "message": "11" * 32}, [self.node.node_key])

        file = self.keep("message.seal", text)
        key = json.loads(self.node.signet("seal", "keys", "--data", self.node.data, "--json").stdout)["key"]
        for trusted in (key, self.node.node_key.hex()):
            said = json.loads(self.node.signet("seal", "verify", file, "--key", trusted, "--json").stdout)
            self.assertEqual((said["message"], said["index"]), (seal["message"], outcome["index"]))
        self.assertNotEqual(self.node.signet("seal", "verify", file, "--key", "11" * 32, check=False).returncode, 0)

        kept = self.keep("kept.head", self.node.signet("seal", "head", "--data", self.node.data).stdout)
        wait_for("everything to be sealed", lambda: self.seals()["lag_s"] == 0)
        count = len(self.heads())
        time.sleep(5)
        self.assertEqual(len(self.heads()), count)  # an idle log is left alone
        alice.send(envelope.Batch(alice.key, [lane.next(b"And another one")]))
        wait_for("another tree head", lambda: len(self.heads()) > count)
        self.assertEqual(self.node.stop(), 0)
        checked = self.node.signet("verify", self.node.data, "--checkpoint", kept, "--checkpoint", file)
        self.assertEqual(checked.stdout.splitlines()[-1], "verify OK")
        forged = json.loads(kept.read_text())
        forged["size"] -= 1
        refused = self.node.signet("verify", self.node.data, "--checkpoint", self.keep("forged.head", json.dumps(forged)), check=False)
        self.assertEqual(refused.returncode, 3)

    def seals(self):
        return json.loads(self.node.signet("status", "--data", self.node.data, "--json").stdout)["seals"]

    def test_a_bot_hands_its_user_the_seal_of_what_it_has_verified(self):
        said = self.node.signet("bot", "deploy", BOTS / "bot_identity_check", "--data", self.node.data, "--json", timeout=120)
        bot = bytes.fromhex(json.loads(said.stdout.splitlines()[-1])["identity"])
        alice = self.person()
        lane = alice.lane(bot)
        forms = [("Person", {"firstName": "Ann", "lastName": "Lee", "yearOfBirth": 1990}),
                 ("Document", {"kind": "passport", "number": "C01X00T47", "validThroughYear": 2199})]
        for kind, fields in forms:
            alice.send(envelope.Batch(alice.key, [lane.next(json.dumps(fields).encode(), kind=kind)]))
        asked, verified, sealed = alice.messages(3, timeout=60)
        self.assertEqual([one["type"] for one in (asked, verified, sealed)], ["Ask", "Verification", "Seal"])
        seal = json.loads(sealed["content"])
        self.assertEqual(bytes.fromhex(seal["message"]), verified["link"])
        open_seal(seal, [self.node.node_key])
        time.sleep(4)
        self.assertEqual(alice.messages(), [])  # told once
        alice.close()
        self.assertEqual(self.node.stop(), 0)
        self.assertEqual(self.node.verify(), "verify OK")


if __name__ == "__main__":
    unittest.main()
