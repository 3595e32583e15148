"""What a stolen disk or backup shows of a node. docs/security/encryption-at-rest.md."""
import base64
import hashlib
import os
import re
import secrets
import shutil
import sys
import unittest
import zipapp

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import Client
from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.forensics import recover
from tests.system.support.node import SOURCE, Node

DIARY = '''
import signet_bot
bot = signet_bot.Bot("diary", attempts_max=1)

@bot.on("text")
def text(c):
    if c.text.startswith("fail "):
        raise signet_bot.Error("cannot write that down")
    c.state = {"written": (c.state or {"written": []})["written"] + [c.text]}
    c.remind("later", 3_600_000, c.text.replace("diary", "timer"))
'''


def pack_bot(directory):
    """One file, as nodes take it."""
    source = directory / "diary"
    source.mkdir()
    (source / "diary.py").write_text(DIARY)
    shutil.copytree(SOURCE / "bots/python/signet_bot", source / "signet_bot")
    zipapp.create_archive(source, directory / "diary.pyz", "/usr/bin/env python3", "diary:bot.run")
    return directory / "diary.pyz"


def forms(secret):
    """As it stands, and as it may have been written down."""
    plain = base64.b64encode(secret)
    return {secret, secret.hex().encode(), secret.hex().upper().encode(), plain.rstrip(b"="), base64.urlsafe_b64encode(secret).rstrip(b"=")}


def found(where, secrets_):
    """How many of them stand in a file, or in any file below a directory."""
    files = [where] if where.is_file() else [each for each in where.rglob("*") if each.is_file()]
    content = b"\0".join(each.read_bytes() for each in files)
    for store in (each.parent for each in files if each.name == "data.mdb"):
        content += b"\0".join(recover(store))
    return sum(any(form in content for form in forms(secret)) for secret in secrets_)


def seeds_in(keys):
    return [bytes.fromhex(re.fullmatch(rb"signet-seed-v1 ([0-9a-f]{64})\n", each.read_bytes())[1].decode()) for each in keys.glob("*.seed")]


def fingerprint(directory):
    return {str(each): hashlib.sha256(each.read_bytes()).digest() for each in directory.rglob("*")
            if each.is_file() and each.name != "lock.mdb"}


class Encryption(unittest.TestCase):
    def make(self, encrypted):
        node = Node()
        self.addCleanup(lambda: node.__exit__(*sys.exc_info()))
        self.key = node.directory / "disk.key"
        node.signet("encryption", "new-key", self.key)
        if encrypted:
            node.settings["storage.key_file"] = self.key
        return node

    def refused(self, node, code, words, *command):
        done = node.signet(*command, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertRegex(done.stderr, words)

    def attach(self, node, who, device=0):
        client = Client(node.address, who, device, node_key=node.node_key)
        self.addCleanup(client.close)
        client.login()
        client.subscribe()
        return client

    def live(self, node):
        """1,000 messages, what a bot remembers of some, a timer and a dead letter; a backup; kill -9. What must not be seen."""
        node.start()
        bot = node.signet("bot", "deploy", pack_bot(node.directory), "--data", node.data, "--json").stdout
        bot = bytes.fromhex(re.search(r'"identity":"([0-9a-f]{64})"', bot)[1])
        self.alice = envelope.Identity(devices=2)
        alice = self.attach(node, self.alice)
        self.markers = [b"canary %s" % secrets.token_hex(12).encode() for _ in range(1000)]
        to_bot = [b"diary %s" % secrets.token_hex(12).encode() for _ in range(20)] + [b"fail %s" % secrets.token_hex(12).encode()]
        lane = alice.lane(self.alice.permalink)
        for first in range(0, 1000, 100):
            outcomes = alice.send(envelope.Batch(alice.key, [lane.next(each) for each in self.markers[first:first + 100]]))[0]["outcomes"]
            self.assertEqual({each["code"] for each in outcomes}, {"accepted"})
        lane = alice.lane(bot)
        alice.send(envelope.Batch(alice.key, [lane.next(each) for each in to_bot]))
        wait_for("the dead letter", lambda: '"letter"' in node.signet("bot", "dead-letters", "diary", "--data", node.data, "--json").stdout)
        self.backup = node.directory / "backup"
        node.signet("backup", self.backup, "--data", node.data, "--keys-kept-elsewhere")
        node.kill()
        return self.markers + to_bot + [each.replace(b"diary", b"timer") for each in to_bot[:20]]

    def test_an_encrypted_disk_and_its_backup_show_nothing_and_one_in_the_clear_shows_all(self):
        clear = self.make(encrypted=False)
        said = self.live(clear)
        self.assertEqual(found(clear.data, said), len(said))
        self.assertEqual(found(self.backup, said), len(said))
        self.assertEqual(found(clear.data, seeds_in(clear.data / "keys")), 3)

        node = self.make(encrypted=True)
        said = self.live(node)
        self.assertEqual(found(node.data, said), 0)
        self.assertEqual(found(self.backup, said), 0)
        opened = node.directory / "opened"
        shutil.copytree(node.data, opened, ignore=shutil.ignore_patterns("*.sock"))
        node.signet("encryption", "off", "--data", opened)
        self.assertEqual(found(opened, said), len(said))
        seeds = seeds_in(opened / "keys")
        self.assertEqual(len(seeds), 3)
        self.assertEqual(found(node.data, seeds) + found(self.backup, seeds), 0)

        # It goes on, and is whole.
        node.start()
        self.assertIn("  encrypted", node.signet("status", "--data", node.data).stdout)
        self.assertEqual([each["content"] for each in self.attach(node, self.alice, 1).messages(1000)], self.markers)
        self.assertEqual(node.stop(), 0)
        self.assertEqual(node.verify(), "verify OK")

    def test_without_the_key_or_with_another_one_everything_says_so_and_nothing_is_written(self):
        node = self.make(encrypted=True)
        node.start()
        self.assertEqual(node.stop(), 0)
        before = fingerprint(node.data)
        other = node.directory / "other.key"
        node.signet("encryption", "new-key", other)
        self.refused(node, 1, "already|overwritten", "encryption", "new-key", other)
        node.settings["storage.key_file"] = other
        commands = (["dev", "--data", node.data, "--mqtt", 0, "--ws", 0], ["log", node.data], ["verify", node.data], ["seal", "head", "--data", node.data],
                    ["backup", node.directory / "backup", "--data", node.data], ["encryption", "off", "--data", node.data])
        for command in commands:
            self.refused(node, 73, "this key does not decrypt it", *command)
        del node.settings["storage.key_file"]
        for command in commands:
            self.refused(node, 73, "key.file", *command)
        self.key.chmod(0o644)
        self.refused(node, 73, "chmod 600", "log", node.data, "--key-file", self.key)
        self.assertEqual(fingerprint(node.data), before)
        self.assertFalse((node.directory / "backup").exists())
        self.key.chmod(0o600)
        self.assertIn("founded", node.signet("log", node.data, "--key-file", self.key).stdout)

    def test_a_store_is_encrypted_gets_another_key_while_it_runs_and_is_decrypted_again(self):
        node = self.make(encrypted=False)
        node.start()
        alice = envelope.Identity(devices=2)
        client = self.attach(node, alice)
        lane = client.lane(alice.permalink)
        client.send(envelope.Batch(client.key, [lane.next(b"a canary")]))
        self.refused(node, 71, "running node", "encryption", "on", "--data", node.data, "--key-file", self.key)
        self.assertEqual(node.stop(), 0)
        node_key = node.node_key
        node.signet("encryption", "on", "--data", node.data, "--key-file", self.key)
        self.assertEqual(found(node.data, [b"a canary"]), 0)
        node.settings["storage.key_file"] = self.key
        node.start()
        passphrase = node.directory / "passphrase"
        passphrase.write_text("correct horse battery\n")
        passphrase.chmod(0o600)
        node.signet("encryption", "change-key", "--data", node.data, "--new-key-file", passphrase)
        self.assertEqual(self.attach(node, alice, 1).messages(1)[0]["content"], b"a canary")
        self.assertEqual(node.stop(), 0)
        self.refused(node, 73, "encrypted with a passphrase", "log", node.data)
        node.settings["storage.key_file"] = passphrase
        node.start()
        self.assertEqual(node.node_key, node_key)
        self.assertEqual(node.stop(), 0)
        node.signet("encryption", "off", "--data", node.data)
        del node.settings["storage.key_file"]
        self.assertEqual(found(node.data, [b"a canary"]), 1)
        self.assertEqual(node.verify(), "verify OK")
        node.start()
        self.assertEqual(node.node_key, node_key)

    def test_a_store_that_a_comment_has_locked_starts_and_gets_the_real_key(self):
        node = self.make(encrypted=True)
        key = self.key.read_text()
        self.key.write_text("#the-disk-key\n")  # all that release 0.4.0 has read of the files below
        node.start()
        self.assertEqual(node.stop(), 0)
        self.key.write_text("#the-disk-key\ncorrect horse battery\n")
        node.start()
        self.assertRegex(node.words(), "disk.key has several lines.*change-key")
        self.refused(node, 73, "disk.key has several lines", "backup", "new.backup", "--data", node.data)
        self.assertEqual(list(node.directory.glob("*new.backup*")), [])
        self.key.write_text("#the-disk-key\n" + key)
        changed = node.signet("encryption", "change-key", "--data", node.data, "--new-key-file", self.key)
        self.assertIn("encrypted with the first line", changed.stderr)
        self.key.write_text(key)
        self.assertEqual((node.stop(), node.verify()), (0, "verify OK"))

    def test_a_backup_of_an_encrypted_node_becomes_an_encrypted_node(self):
        node = self.make(encrypted=True)
        node.start()
        node.signet("id", "new", "alice")
        node.signet("id", "publish", "alice", "--node", node.url)
        node.signet("send", "--as", "alice", "--to", "alice", "--node", node.url, "a canary", "--privacy", "off")
        locked, clear, new = node.directory / "locked", node.directory / "clear", node.directory / "new"
        node.signet("backup", locked, "--data", node.data, "--with-keys")
        self.assertIn("not encrypted", node.signet("backup", clear, "--data", node.data, "--plaintext").stdout)
        self.assertEqual([found(each, [b"a canary"]) for each in (locked, clear)], [0, 1])
        node.kill()
        key = node.settings.pop("storage.key_file")
        self.refused(node, 73, "passphrase of this backup", "restore", locked, "--data", new)
        self.refused(node, 73, "--key-file FILE to encrypt.*--plaintext", "restore", clear, "--data", new, "--new-keys")
        node.signet("restore", locked, "--data", new, "--key-file", key)
        self.assertEqual(found(new, [b"a canary"]), 0)
        node.settings["storage.key_file"] = key
        node.data, before = new, node.node_key
        self.assertEqual(node.verify(), "verify OK")
        node.start()
        self.assertEqual(node.node_key, before)
        self.assertIn("a canary", node.signet("inbox", "--as", "alice", "--node", node.url).stdout)


class EncryptionInACluster(unittest.TestCase):
    def test_nodes_with_and_without_encryption_agree_on_every_state(self):
        cluster = Cluster("abc")
        self.addCleanup(lambda: cluster.__exit__(*sys.exc_info()))
        cluster.__enter__()
        cluster.signet("id", "new", "alice")
        cluster.signet("id", "publish", "alice", "--node", cluster.leader().url)
        one, key = cluster.followers()[0], cluster.directory / "disk.key"
        self.assertEqual(one.stop(), 0)
        cluster.signet("encryption", "new-key", key)
        cluster.signet("encryption", "on", "--data", one.data, "--key-file", key)
        with open(cluster.conf, "a") as conf:
            conf.write(f'[nodes.{one.name}.storage]\nkey_file = "{key}"\n')
        one.start()
        wait_for("it to come back", lambda: one.replica().get("leader"))
        cluster.signet("send", "--as", "alice", "--to", "alice", "--node", cluster.leader().url, "a canary", "--privacy", "off")
        cluster.wait_until_all_follow()
        self.assertEqual([each.status()["encrypted"] for each in cluster.members], [each is one for each in cluster.members])
        for each in cluster.members:
            each.kill()
        self.assertEqual([found(each.data, [b"a canary"]) for each in cluster.members], [int(each is not one) for each in cluster.members])
        verified = cluster.signet("verify", one.data, "--key-file", key)
        self.assertEqual(verified.stdout.splitlines()[-1], "verify OK")


if __name__ == "__main__":
    unittest.main()
