"""What a release has stored opens whole: stores, backups, a home, a deployed bot, a seal, the store of an app.

Each RELEASE.tar.xz beside this file was written by that release; its keys guard nothing. A new release adds its own:

    SIGNET_BINARY=ITS_SIGNET test_released.py --make RELEASE.tar.xz ITS_SOURCE_TREE
"""
import json
import pathlib
import shutil
import subprocess
import sys
import tarfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))
from cluster import wait_for
from forensics import count_marks
from node import SOURCE, Node

APP = """
import { Signet } from './src/node.js'
const [url, store, to] = process.argv.slice(1)
const me = await Signet.open({ url, store })
console.log((await me.send(to, 'from an app')).n)
await me.close()
"""


def talk(node, *arguments):
    return [json.loads(line) for line in node.signet(*arguments, "--node", node.url, "--json").stdout.splitlines()]


def inbox(node, who, *flags):
    return [message["text"] for message in talk(node, "inbox", "--as", who, *flags) if message["verified"]]


def app_sends(node, source):
    """The number of its message in its lane."""
    bob = talk(node, "id", "show", "bob")[0]["permalink"]
    return int(
        subprocess.check_output(
            [source / "clients/javascript/tests/run", "program", APP, node.url, node.directory / "app", bob]
        )
    )


def count(node):
    talk(node, "send", "--as", "alice", "--to", "counter", "1")
    return wait_for("the bot's answer", lambda: inbox(node, "alice"))[0]


def make(archive, source):
    with Node() as node:
        for who in ("alice", "bob"):
            node.signet("id", "new", who)
            talk(node, "id", "publish", who)
        talk(node, "send", "--as", "alice", "--to", "bob", "read")
        inbox(node, "bob")
        talk(node, "id", "rotate", "alice")
        sent = talk(node, "send", "--as", "alice", "--to", "bob", "waits")
        app_sends(node, source)
        shutil.copytree(source / "bots/python", node.directory / "bot")
        (node.directory / "bot/counter.py").rename(node.directory / "bot/__main__.py")
        subprocess.run(
            [sys.executable, "-m", "zipapp", "bot", "-p", "/usr/bin/python3", "-o", "counter"],
            cwd=node.directory,
            check=True,
        )
        node.signet("bot", "deploy", "./counter", "--data", "data")
        count(node)
        (node.directory / "seal").write_text(
            json.dumps(talk(node, "seal", sent[0]["index"], "--as", "alice", "--wait", 20)[-1])
        )
        (node.directory / "words").touch(0o600)
        (node.directory / "words").write_text("words of a test\n")
        node.signet("backup", "clear", "--data", "data")
        node.signet("backup", "locked", "--data", "data", "--with-keys", "--passphrase-file", "words")
        node.stop()
        shutil.copytree(node.data, node.directory / "encrypted")
        node.signet("encryption", "new-key", "key")
        node.signet("encryption", "on", "--data", "encrypted", "--key-file", "key")
        with tarfile.open(archive, "w:xz") as out:
            for name in ("data", "home", "app", "seal", "words", "clear", "locked", "encrypted", "key"):
                out.add(node.directory / name, name)


class Released(unittest.TestCase):
    def test_all_of_it_opens_and_goes_on(self):
        archives = sorted(HERE.glob("*.tar.xz"))
        self.assertTrue(archives)
        for archive in archives:
            node = Node()
            subprocess.run(["tar", "--no-same-owner", "-xf", archive], cwd=node.directory, check=True)
            with self.subTest(archive.name), node:
                node.signet("seal", "verify", "seal")
                node.signet("verify", "encrypted", "--key-file", "key")
                node.signet("restore", "clear", "--data", "first", "--new-keys")
                node.signet("restore", "locked", "--data", "second", "--passphrase-file", "words")
                talk(node, "send", "--as", "alice", "--to", "bob", "new")
                self.assertEqual(inbox(node, "bob"), ["waits", "from an app", "new"])
                self.assertEqual(inbox(node, "bob", "--from", 1), ["read", "waits", "from an app", "new"])
                self.assertEqual(app_sends(node, SOURCE), 2)
                self.assertIn("2", count(node))
                node.stop()
                self.assertEqual(node.verify(), "verify OK")
                self.let_go(node)

    def let_go(self, node):
        node.start()
        self.assertIn(
            "signet compact",
            node.signet("retention", "set", "--read", "1s", "--turns", "1s", "--events", "1s", "--data", "data").stderr,
        )
        self.assertIn("compacted", node.signet("compact", "--data", "data").stdout)
        node.signet("clock", "accept", "--data", "data")  # it has been off since its release
        self.assertEqual(inbox(node, "bob"), ["from an app"])
        wait_for("what was read is gone", lambda: count_marks(node.data, b"from an app") == 0)
        node.signet("retention", "set", "--records", "1s", "--data", "data")
        wait_for(
            "it is folded",
            lambda: node.status()["replica"]["beginning_index"]
            and talk(node, "inbox", "--as", "bob", "--from", 1)[0]["index"] == 0,
        )
        node.signet("seal", "verify", "seal")
        self.assertIn("3", count(node))
        self.assertEqual(node.signet("member", "erase", "alice", "--data", "data").stderr, "")
        self.assertEqual(app_sends(node, SOURCE), 3)
        node.signet("backup", "later", "--data", "data")
        node.signet("restore", "later", "--data", "third", "--new-keys")
        node.stop()
        self.assertEqual(node.verify(), "verify OK")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--make"]:
        make(sys.argv[2], pathlib.Path(sys.argv[3]).resolve())
    else:
        unittest.main()
