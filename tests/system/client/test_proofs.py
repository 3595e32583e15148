"""Seals over MQTT: docs/protocol.md section 14. Asked for by this client, by mosquitto_rr and by `signet seal`."""
import copy
import json
import subprocess
import unittest

from tests.system.client.signet_client.client import ROLES, SEAL
from tests.system.client.signet_client.envelope import Batch, Refused
from tests.system.client.signet_client.seals import check_consistency, check_seal
from tests.system.client.world import World


class Proofs(World):
    def setUp(self):
        self.trusted = [self.node.node_key]
        self.lanes = {}

    def people(self, count=3):
        return [self.attach(self.person(), topics=ROLES + (SEAL,)) for _ in range(count)]

    def send(self, sender, *recipients):
        """One batch with a message to each. Returns [(log index, link in hex)]."""
        def lane(to):
            return self.lanes.setdefault((sender, to), sender.lane(to.identity.permalink))
        bodies = [lane(to).next(b"I owe you one") for to in recipients]
        receipt, _ = sender.send(Batch(sender.key, bodies))
        self.assertEqual({o["code"] for o in receipt["outcomes"]}, {"accepted"})
        return [(o["index"], o["link"].hex()) for o in receipt["outcomes"]]

    def test_author_and_recipient_get_the_same_seal_and_check_it_offline(self):
        alice, bob, carol = self.people()
        (index, _), (_, to_bob) = self.send(alice, carol, bob)
        seal, ack = alice.ask_proof(index=index, message=to_bob)
        self.assertEqual((seal["message"], seal["log"]["index"], ack["code"]), (to_bob, index, 0))
        check_seal(seal, self.trusted)
        self.assertEqual(bob.ask_proof(index=index)[0], seal)  # the only one there for him
        with self.assertRaises(Refused):
            check_seal(seal, [alice.key.public])
        delivered = bob.messages(1)[0]
        self.assertEqual((delivered["link"].hex(), delivered["index"]), (to_bob, index))

    def test_a_seal_with_any_bit_changed_does_not_hold(self):
        alice, bob, _ = self.people()
        (index, link), _ = self.send(alice, bob, alice)
        seal, _ = alice.ask_proof(index=index, message=link)

        def places(part, way=()):
            for key, value in part.items() if isinstance(part, dict) else enumerate(part):
                if isinstance(value, (dict, list)):
                    yield from places(value, way + (key,))
                else:
                    yield way + (key,), value
        changed = 0
        for way, value in places(seal):
            damaged = copy.deepcopy(seal)
            part = damaged
            for key in way[:-1]:
                part = part[key]
            part[way[-1]] = value + 1 if isinstance(value, int) else ("1" if value[0] == "0" else "0") + value[1:]
            with self.assertRaises(Refused, msg=way):
                check_seal(damaged, self.trusted)
            changed += 1
        self.assertGreater(changed, 15)

    def test_a_strangers_message_is_as_unknown_as_one_that_does_not_exist(self):
        alice, bob, mallory = self.people()
        (index, link), = self.send(alice, bob)
        check_seal(alice.ask_proof(index=index, message=link)[0], self.trusted)
        for asked in (dict(index=index, message=link), dict(index=index, message="07" * 32), dict(index=index), dict(index=1)):
            answer, ack = mallory.ask_proof(**asked)
            self.assertEqual((answer, ack["code"]), ({"error": "not_found", **asked}, 0x83))

    def test_what_is_not_there_yet_and_what_is_no_request(self):
        alice, = self.people(1)
        answer, _ = alice.ask_proof(patience=0, index=2 ** 40)
        self.assertEqual(answer, {"error": "behind", "retry_after_ms": 1000, "index": 2 ** 40})
        answer, ack = alice.ask_proof(number=1)
        self.assertEqual((answer, ack["code"]), ({"error": "malformed"}, 0x99))
        first = len(alice.proofs)
        for _ in range(100):
            alice.publish(SEAL, b'{"index":1}', qos=0)
        alice.pump(lambda: len(alice.proofs) == first + 100)
        limited = [answer for answer in alice.proofs[first:] if answer["error"] == "rate_limited"]
        self.assertGreater(len(limited), 20)

    def test_a_kept_tree_head_is_shown_to_be_the_beginning_of_the_newest(self):
        alice, bob, _ = self.people()
        kept = None
        for _ in range(3):
            (index, _), = self.send(alice, bob)
            alice.ask_proof(index=index)
            proof, _ = alice.ask_proof(old_size=kept["size"] if kept else 0)
            check_consistency(proof, kept, self.trusted)
            if kept:
                self.assertGreater(proof["head"]["size"], kept["size"])
                with self.assertRaises(Refused):
                    check_consistency(proof, {**kept, "root": "07" * 32}, self.trusted)
            kept = proof["head"]

    def test_stock_clients_and_the_command_get_what_the_command_verifies(self):
        for name in ("alice", "bob"):
            self.node.signet("id", "new", name)
            self.node.signet("id", "publish", name, "--node", self.node.url)
        sent = json.loads(self.node.signet("send", "--as", "alice", "--to", "bob", "hello", "--json", "--node", self.node.url).stdout)
        index, link = str(sent["index"]), sent["link"]

        def verified(document, *options):
            file = self.node.directory / "document"
            file.write_text(document)
            return json.loads(self.node.signet("seal", "verify", file, "--key", self.node.node_key.hex(), "--json", *options).stdout)
        document = self.node.signet("seal", index, "--as", "alice", "--node", self.node.url).stdout
        self.assertEqual(verified(document)["message"], link)
        self.node.signet("seal", "verify", self.node.directory / "document")  # by the key of the node that alice knows
        stranger = self.node.signet("seal", "verify", self.node.directory / "document", "--home", self.node.directory, check=False)
        self.assertIn("not a trusted key", stranger.stderr)
        self.assertEqual(self.node.signet("seal", link, "--index", index, "--as", "bob", "--node", self.node.url).stdout, document)
        self.assertEqual(self.node.signet("seal", link, "--index", index, "--data", self.node.data).stdout, document)

        for version in ("mqttv311", "mqttv5"):
            token = json.loads(self.node.signet("token", "--as", "bob", "--json", "--node", self.node.url).stdout)
            done = subprocess.run(["mosquitto_rr", "-h", "127.0.0.1", "-p", str(self.node.ports["mqtt"]), "-V", version, "-i", token["client_id"],
                                   "-u", token["user"], "-P", token["password"], "-q", "1", "-t", SEAL, "-e", SEAL, "-W", "30",
                                   "-m", json.dumps({"index": sent["index"]})], capture_output=True, text=True, timeout=60)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assertEqual(verified(done.stdout)["message"], link)

        monday = self.node.directory / "monday.head"
        monday.write_text(self.node.signet("seal", "head", "--as", "alice", "--node", self.node.url).stdout)
        tuesday = self.node.signet("seal", "head", "--as", "bob", "--since", monday, "--node", self.node.url).stdout
        self.assertTrue(verified(tuesday, "--since", monday)["good"])
        forged = json.loads(monday.read_text())
        forged["head"]["root"] = "07" * 32
        monday.write_text(json.dumps(forged))
        done = self.node.signet("seal", "head", "--as", "bob", "--since", monday, "--node", self.node.url, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("two conflicting histories", done.stderr)


if __name__ == "__main__":
    unittest.main()
