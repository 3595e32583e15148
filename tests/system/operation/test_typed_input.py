"""Arguments and text files as people type and save them."""
import json
import pathlib
import subprocess
import tempfile
import unittest

from tests.system.support.cluster import Cluster
from tests.system.support.commands import binary


class TypedInput(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster("a")).leader()
        cls.home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for name in ("alice", "bob"):
            cls.signet("id", "new", name).check_returncode()
            cls.signet("id", "publish", name).check_returncode()

    @classmethod
    def signet(cls, *words, stdin=b""):
        environment = {
            "PATH": "/usr/bin:/bin",
            "SIGNET_HOME": str(cls.home),
            "SIGNET_NODE": "mqtt://%s:%d" % cls.node.address,
        }
        return subprocess.run([binary(), *map(str, words)], input=stdin, env=environment, capture_output=True)

    def refusal(self, *words, **more):
        done = self.signet(*words, **more)
        self.assertEqual(done.returncode, 73, done)
        return done.stderr.decode()

    def test_leading_zeros_are_decimal(self):
        done = self.signet("member", "invite", "--uses", "030", "--data", self.node.data, "--json")
        self.assertEqual(json.loads(done.stdout)["uses"], 30)

    def test_an_empty_or_negative_value_is_refused(self):
        send = ("send", "--as", "alice", "--to", "bob")
        self.assertIn("empty", self.refusal(*send, "--file", "", "text"))
        self.assertIn("empty", self.refusal("member", "quota", "--inbox-bytes", "", "--data", self.node.data))
        self.assertIn("whole number", self.refusal("inbox", "--as", "bob", "--limit", ""))
        self.assertIn("negative", self.refusal("inbox", "--as", "bob", "--from=-1"))
        self.assertIn("--bytes-per-day", self.refusal("member", "quota", "--messages-per-day", "20MB"))
        self.assertIn("ambiguous", self.refusal("retention", "set", "--read", "1.095d", "--data", self.node.data))

    def test_an_empty_value_that_selects_nothing_is_still_accepted(self):
        self.signet("send", "--as", "bob", "--to", "alice", "--reply-to", "", "text").check_returncode()
        self.signet("member", "invite", "--word", "", "--data", self.node.data).check_returncode()

    def test_seconds_may_have_three_decimals_and_days_may_not(self):
        self.signet("send", "--as", "bob", "--to", "alice", "--timeout", "30.250", "text").check_returncode()
        self.assertIn("ambiguous", self.refusal("member", "invite", "--days", "1.095", "--data", self.node.data))

    def test_arguments_are_checked_before_a_file_is_uploaded(self):
        photo = self.home / "photo"
        photo.write_bytes(b"x" * 1000)
        said = self.refusal("send", "--as", "alice", "--to", "bob", "--file", photo, "--ttl", "soon")
        self.assertIn("--ttl", said)
        self.assertEqual(list(pathlib.Path(self.node.data).glob("files/*")), [])

    def test_a_mistyped_command_gets_a_suggestion(self):
        self.assertIn('unknown command "stauts"; did you mean "status"?', self.refusal("stauts"))
        self.assertIn('did you mean "deploy"?', self.refusal("bot", "delpoy", "x"))
        self.assertIn("signet bot --help", self.refusal("bot", "xxxxxxxxxx"))

    def test_a_syntax_error_in_a_bot_is_shown_without_its_encoded_source(self):
        file = self.home / "broken.py"
        file.write_text("import signet_bot\ndef handler(c)\n    pass\n")
        said = self.refusal("bot", "deploy", file, "--data", self.node.data)
        self.assertIn("SyntaxError", said)
        self.assertNotIn("fromhex", said)

    def test_the_help_shows_defaults(self):
        self.assertRegex(self.signet("dev", "--help").stdout.decode(), r"--ws PORT=8083")

    def test_lines_arrive_the_same_however_they_were_saved(self):
        send = ("send", "--as", "alice", "--to", "bob", "--lines")
        saved = [
            f"é€{end}b{end}".encode(encoding) for encoding in ("utf-8", "utf-8-sig") for end in ("\n", "\r\n", "\r")
        ]
        for encoding in ("utf-16", "utf-16-be", "cp1252"):
            self.assertIn("save it as UTF-8", self.refusal(*send, stdin="a\né\n".encode(encoding)), encoding)
        self.assertIn("save it as UTF-8", self.refusal(*send, "--type", "json", stdin="{}\n".encode("utf-16")))
        for each in saved:
            self.signet(*send, stdin=each).check_returncode()
        inbox = self.signet("inbox", "--as", "bob", "--json", "--limit", 2 * len(saved), "--wait", 60).stdout
        texts = [json.loads(line).get("text") for line in inbox.splitlines()]
        self.assertEqual([text for text in texts if text is not None], ["é€", "b"] * len(saved))

    def test_the_configuration_may_have_any_line_end(self):
        file = self.home / "cluster.conf"
        for encoding in ("utf-8", "utf-8-sig"):
            for end in ("\n", "\r\n", "\r"):
                file.write_bytes(f'# comment{end}[log]{end}level = "warn"{end}'.encode(encoding))
                self.assertIn(b'log.level = "warn"', self.signet("config", "show", file).stdout, (encoding, end))

    def test_a_new_alias_keeps_an_entry_with_a_typing_mistake(self):
        file = self.home / "aliases.json"
        self.addCleanup(file.unlink)
        file.write_text('{"doctor": "abc"}')
        self.signet("id", "alias", "teacher", "b" * 64).check_returncode()
        self.assertEqual(json.loads(file.read_text()), {"doctor": "abc", "teacher": "b" * 64})
        file.write_text('{"doctor": "abc",}')
        self.assertIn(b"is not a JSON object", self.signet("send", "--as", "alice", "--to", "doctor", "hi").stderr)


if __name__ == "__main__":
    unittest.main()
