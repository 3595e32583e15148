"""signet send --lines and signet inbox --follow, while their input stays open and their nodes are killed."""
import json
import pathlib
import subprocess
import tempfile
import unittest
from collections.abc import Sequence
from typing import Any

from tests.system.support.cluster import Member, wait_for
from tests.system.support.node import binary
from tests.system.support.operating import Operating

SEND_LINES = ("send", "--as", "alice", "--to", "bob", "--lines")
FOLLOW = ("inbox", "--as", "bob", "--follow")


class RunningCommand:
    """A command with --json whose standard input is open."""

    def __init__(self, test: Operating, nodes: Sequence[Member], *words: object) -> None:
        directory = pathlib.Path(tempfile.mkdtemp(dir=test.here))
        self.output, self.errors = directory / "output", directory / "errors"
        command = [binary(), *map(str, words), "--json", "--node", ",".join(each.url for each in nodes)]
        with self.output.open("wb") as output, self.errors.open("wb") as errors:
            self.process = subprocess.Popen(
                command, env=test.cluster.environment(), stdin=subprocess.PIPE, stdout=output, stderr=errors, bufsize=0
            )
        test.enterContext(self.process)
        test.addCleanup(self.process.kill)

    def write(self, data: bytes) -> None:
        assert self.process.stdin
        self.process.stdin.write(data)

    def printed(self, count: int = 0) -> list[dict[str, Any]]:
        wait_for(f"{count} lines of output", lambda: self.output.read_bytes().count(b"\n") >= count, 60)
        return [json.loads(line) for line in self.output.read_bytes().split(b"\n")[:-1]]

    def texts(self, count: int = 0) -> list[str | None]:
        return [each.get("text") for each in self.printed(count)]

    def wait_for_warning(self, text: str) -> None:
        wait_for(f"the warning {text!r}", lambda: text in self.errors.read_text(), 60)

    def finish(self) -> int:
        assert self.process.stdin
        self.process.stdin.close()
        return self.process.wait(60)


class OneNode(Operating):
    def setUp(self) -> None:
        self.nodes = self.found("a")

    def test_lines_are_sent_as_they_arrive_and_hold_up_no_other_send(self) -> None:
        sender = RunningCommand(self, self.nodes, *SEND_LINES)
        sender.write(b"one\nthr")
        self.assertEqual(sender.printed(1)[0]["outcome"], "accepted")
        self.send("alice", "bob", "two")
        sender.write(b"ee\nfour")
        self.assertEqual((sender.finish(), len(sender.printed())), (0, 3))
        self.assertEqual(self.inbox("bob"), ["one", "two", "three", "four"])

    def test_only_the_first_line_has_a_byte_order_mark_and_all_are_utf8(self) -> None:
        lines = ["é", "\ufeffb"]
        sender = RunningCommand(self, self.nodes, *SEND_LINES)
        first, second = f"\ufeff{lines[0]}\r\n".encode(), f"{lines[1]}\r\n".encode()
        sender.write(first + second[:1])
        sender.printed(1)
        sender.write(second[1:])
        self.assertEqual(sender.finish(), 0)
        sender = RunningCommand(self, self.nodes, *SEND_LINES)
        for count, line in enumerate(("é\n".encode(), b"ascii\n", "é\n".encode("cp1252")), 1):
            sender.write(line)
            sender.printed(count)
        self.assertEqual(sender.finish(), 73)
        self.assertIn("Nothing after line 2 was sent", sender.errors.read_text())
        self.assertEqual(self.inbox("bob"), lines + ["é", "ascii"])

    def test_input_that_is_not_accepted_is_a_failure(self) -> None:
        def send(text: str, *words: str) -> subprocess.CompletedProcess[str]:
            return self.signet(*SEND_LINES, *words, "--node", self.node.url, input=text, check=False)

        self.assertEqual(send("").returncode, 73)
        endless = send("short\n" + "x" * 2_000_000)
        self.assertEqual((endless.returncode, "line 2 of standard input exceeds" in endless.stderr), (1, True))
        self.assertEqual(send("a\nb\n", "--count", "2").returncode, 0)
        self.assertEqual(self.inbox("bob"), ["short", "a", "b", "a", "b"])
        self.assertEqual(send("line\n" * 20).stdout, "20 messages accepted\n")
        sender = RunningCommand(self, self.nodes, *SEND_LINES, "--timeout", 1)
        sender.write(b"accepted\n")
        sender.printed(1)
        self.node.kill()
        sender.write(b"not accepted\n")
        self.assertNotEqual(sender.finish(), 0)
        self.assertIn("of 2 new messages, 1 accepted", sender.errors.read_text())

    def test_follow_outlives_its_node_and_repeats_nothing(self) -> None:
        self.send("alice", "bob", "read before")
        self.talk("erase", "--inbox", "--as", "bob")
        for start in ((), ("--from", 1)):
            earlier = len(self.talk("inbox", "--as", "bob", "--from", 1, "--wait", 0.3)) if start else 1
            reader = RunningCommand(self, self.nodes, *FOLLOW, *start, "--limit", earlier + 2, "--timeout", 1)
            self.send("alice", "bob", "before")
            reader.printed(earlier + 1)
            self.node.kill()
            reader.wait_for_warning("reconnecting")
            self.serving(self.node)
            self.send("alice", "bob", "after")
            self.assertEqual(reader.finish(), 0)
            self.assertEqual([each["position"] for each in reader.printed()], list(range(1, earlier + 3)))
            self.assertEqual(reader.texts()[earlier:], ["before", "after"])

    def test_follow_resumes_a_download_after_its_own_retries_have_ended(self) -> None:
        content, saved = self.send_file("alice", "bob", size=40_000_000), self.here / "saved"
        reader = RunningCommand(self, self.nodes, *FOLLOW, "--limit", 2, "--save", saved, "--timeout", 1)
        wait_for("the download to begin", lambda: any(saved.glob("*")))
        self.node.kill()
        reader.wait_for_warning("reconnecting")
        self.serving(self.node)
        self.send("alice", "bob", "after")
        self.assertEqual((reader.finish(), [each["position"] for each in reader.printed()]), (0, [1, 2]))
        self.assertTrue([each.read_bytes() for each in saved.iterdir()] == [content])

    def test_follow_ends_when_a_retry_cannot_help(self) -> None:
        self.send("alice", "bob", "hello")
        first = RunningCommand(self, self.nodes, *FOLLOW)
        first.printed(1)
        second = RunningCommand(self, self.nodes, *FOLLOW, "--from", 1)
        self.assertEqual((first.finish(), first.printed()[-1]["error"]), (1, "taken_over"))
        second.printed(1)
        self.order("member", "ban", json.loads(self.signet("id", "show", "bob", "--json").stdout)["permalink"])
        self.assertEqual((second.finish(), second.printed()[-1]["error"]), (1, "banned"))
        self.node.kill()
        self.assertEqual(self.try_talk(*FOLLOW).returncode, 71)


class ThreeNodes(Operating):
    def setUp(self) -> None:
        self.nodes = self.found("abc")

    def test_a_pipeline_fails_over_without_loss_or_repetition(self) -> None:
        lines, part = [str(number) for number in range(900)], 300
        reader = RunningCommand(self, self.nodes, *FOLLOW, "--limit", len(lines))
        sender = RunningCommand(self, self.nodes, *SEND_LINES, "--timeout", 30)
        for number, node in enumerate(self.nodes):
            start = number * part
            sender.write("".join(each + "\n" for each in lines[start : start + part // 2]).encode())
            reader.printed(start + 1)
            sender.write("".join(each + "\n" for each in lines[start + part // 2 : start + part]).encode())
            node.kill()
            reader.printed(start + part)
            self.serving(node)
        self.assertEqual((sender.finish(), reader.finish()), (0, 0))
        self.assertEqual((len(sender.printed()), reader.texts()), (len(lines), lines))

    def test_follow_leaves_a_node_without_a_majority_and_saves_files_from_another(self) -> None:
        first, *others = self.nodes
        reader = RunningCommand(self, self.nodes, *FOLLOW, "--limit", 2, "--save", self.here / "saved")
        self.send("alice", "bob", "before")
        reader.printed(1)
        for each in others:
            each.kill()
        reader.wait_for_warning("no majority")
        first.kill()
        self.serving(*others)
        self.node = others[0]
        content = self.send_file("alice", "bob")
        self.assertEqual((reader.finish(), [each["position"] for each in reader.printed()]), (0, [1, 2]))
        self.assertEqual((self.here / "saved/file").read_bytes(), content)

    def test_every_command_accepts_a_list_of_nodes(self) -> None:
        first, second, third = (each.url for each in self.nodes)
        self.nodes[0].kill()
        self.serving(*self.nodes[1:])
        sent = self.signet("send", "--as", "alice", "--to", "bob", "hello", "--node", f"{first}, {second}")
        self.assertIn(f"connected to {second} instead of {first}", sent.stderr)
        self.assertNotIn("signet dev", sent.stderr)
        self.signet("token", "--as", "alice", "--node", f"{third},{first}")
        mistyped = self.signet("inbox", "--as", "bob", "--node", f"{second},http://localhost", check=False)
        self.assertEqual((mistyped.returncode, "unknown scheme" in mistyped.stderr), (73, True))


if __name__ == "__main__":
    unittest.main()
