"""What the command line and the client library tell a user who asks for help or makes a mistake."""
import pathlib
import socket
import subprocess
import unittest

from tests.system.bots.juggling import Juggling
from tests.system.support.cluster import Cluster
from tests.system.support.commands import binary
from tests.system.support.node import Node
from tests.system.support.operating import flip, whole_files


class Guidance(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Node())
        cls.node.signet("id", "new", "alice")
        cls.node.signet("id", "publish", "alice", "--node", cls.node.url)

    def refusal(self, *words, code=73):
        done = self.node.signet(*words, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stderr

    def closed_url(self):
        """A port that this test holds and does not listen on."""
        held = self.enterContext(socket.socket())
        held.bind(("127.0.0.1", 0))
        return "mqtt://127.0.0.1:%d" % held.getsockname()[1]

    def test_help_prints_the_help_of_a_command(self):
        for words in ((), ("send",), ("bot", "deploy")):
            self.assertEqual(self.node.signet("help", *words).stdout, self.node.signet(*words, "--help").stdout)
        self.assertIn('unknown command "stauts"; did you mean "status"?', self.refusal("help", "stauts"))

    def test_a_mistyped_option_gets_a_suggestion(self):
        self.assertIn('unknown option "--tre"; did you mean "--tree"?', self.refusal("status", "--tre"))
        self.assertIn(
            'did you mean "--to"?',
            self.refusal("send", "--as", "alice", "--too=alice", "text", "--node", self.node.url),
        )
        self.assertIn("signet bot list --help", self.refusal("bot", "list", "--something-else"))

    def test_restore_refuses_a_directory_and_creates_nothing(self):
        target = self.node.directory / "restored"
        said = self.refusal("restore", self.node.directory, "--data", target)
        self.assertIn("has no complete backup", said)
        self.assertIn("docs/operate/backup.md", said)
        self.assertFalse(target.exists())

    def test_every_column_of_the_member_list_has_a_label(self):
        header = self.node.signet("member", "list", "--data", self.node.data).stdout.splitlines()[0]
        labels = "permalink sent sent size today today size inbox inbox size unread size status"
        self.assertEqual(" ".join(header.split()), labels)

    def test_a_ttl_is_shown_as_an_expiry(self):
        self.node.signet("send", "--as", "alice", "--to", "alice", "--ttl", "7d", "text", "--node", self.node.url)
        lines = self.node.signet(
            "inbox", "--as", "alice", "--limit", 1, "--wait", 30, "--json", "--node", self.node.url
        ).stdout
        self.assertEqual(lines.count('"expires_ms"'), 1)

    def test_only_the_command_line_names_its_flags_in_a_connection_error(self):
        url = self.closed_url()
        self.assertIn("signet dev", self.refusal("inbox", "--as", "alice", "--node", url, code=71))
        driver = pathlib.Path(binary()).parent / "tests/system/cpp_client_driver"
        said = subprocess.run(
            [driver, "alice", "off", url], env=self.node.environment(), input="", capture_output=True, text=True
        ).stdout
        self.assertIn("cannot reach " + url, said)
        self.assertNotIn("signet dev", said)
        self.assertNotIn("--", said)


class OwnNode(Juggling):
    def setUp(self):
        self.node = self.enterContext(Node())
        self.signet = self.node.signet

    def test_actors_are_listed_by_key_with_numbers_in_numeric_order(self):
        self.deploy_both()
        says = self.person()
        says("spawn 10 1", "spawn 9 1", "tell c add 1", "tell a add 1", "call b add 1")
        listed = [line.split()[0] for line in self.shown("actor", "list", "juggler", "box").splitlines()]
        self.assertEqual(listed, ["box/#9", "box/#10", "box/a", "box/b", "box/c"])

    def test_a_repairable_store_comes_with_a_next_step(self):
        attachment = self.node.directory / "attachment"
        attachment.write_bytes(b"x" * 1000)
        self.signet("id", "new", "alice")
        self.signet("send", "--as", "alice", "--to", "alice", "--file", attachment, "--node", self.node.url)
        self.node.stop()
        flip(whole_files(self.node)[0], 500)
        done = self.signet("verify", self.node.data, check=False)
        self.assertEqual(done.returncode, 1, done)
        self.assertRegex(done.stdout, "REPAIRABLE: .*signet cluster files.*docs/operate/files.md")


class ClusterChanges(unittest.TestCase):
    def test_a_mistyped_node_name_is_refused(self):
        cluster = self.enterContext(Cluster("abc"))
        for change in ("add", "remove"):
            done = cluster.signet("cluster", change, "typo", "--data", cluster.leader().data, check=False)
            self.assertEqual(done.returncode, 73, done)
            self.assertIn("typo", done.stderr)


if __name__ == "__main__":
    unittest.main()
