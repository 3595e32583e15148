"""Programs without an SDK start in the sandbox, answer, print to their log, and are stopped when they leak memory."""
import shutil
import subprocess
import unittest
from typing import Any

from tests.system.bots.sandboxed import LANGUAGES, Node, Sandboxed, UnprivilegedNode, needs_memory_limit


def needs(program: str) -> Any:
    return unittest.skipUnless(shutil.which(program, path="/usr/bin:/usr/local/bin"), f"needs {program}")


@needs_memory_limit
class Runtimes(Sandboxed):
    def setUp(self) -> None:
        self.start(UnprivilegedNode())

    def check(self, program: str, out_of_memory: str) -> None:
        self.deploy(program)
        self.assertEqual(self.answer("hello"), "HELLO")
        self.wait_for_log("handling hello")
        self.assertRegex(self.error_of("leak"), "its process (has ended|was ended).*memory limit of 256 MiB")
        self.assertRegex(self.shown("bot", "tail", "plain"), out_of_memory)
        self.assertEqual(self.answer("again"), "AGAIN")

    @needs("node")
    def test_javascript(self) -> None:
        self.check(shutil.copy(LANGUAGES / "plain.js", self.here), "out of memory")

    @needs("perl")
    def test_perl(self) -> None:
        self.check(shutil.copy(LANGUAGES / "plain.pl", self.here), "Out of memory")

    @needs("ruby")
    def test_ruby(self) -> None:
        self.check(shutil.copy(LANGUAGES / "plain.rb", self.here), "failed to allocate memory")

    @needs("go")
    def test_go(self) -> None:
        subprocess.run(["go", "build", "-o", self.here / "plain", LANGUAGES / "plain.go"], check=True)
        self.check("plain", "out of memory|cannot allocate memory")

    @needs("javac")
    def test_java(self) -> None:
        subprocess.run(["javac", "-d", self.here / "java", LANGUAGES / "Plain.java"], check=True)
        script = self.here / "java/bot"
        script.write_text('#!/bin/sh\nexec java -cp . Plain "$@"\n')
        script.chmod(0o755)
        self.check("java", "OutOfMemoryError")


class Python(Sandboxed):
    node_type = Node

    def setUp(self) -> None:
        self.start(self.node_type())
        self.deploy(shutil.copy(LANGUAGES / "evaluator.py", self.here))

    def test_the_standard_library_finds_its_data_but_no_other_files(self) -> None:
        for statements, expected in (
            ("import mimetypes; answer = mimetypes.guess_type('a.png')[0]", "image/png"),
            ("import zoneinfo; answer = zoneinfo.ZoneInfo('Asia/Tokyo')", "Asia/Tokyo"),
            ("import ssl; answer = ssl.create_default_context().check_hostname", "True"),
            ("import mmap; answer = len(mmap.mmap(-1, 4096))", "4096"),
            ("open('/etc/passwd')", "PermissionError"),
            (f"open('{self.node.data}/data.mdb')", "PermissionError"),
        ):
            self.assertEqual(self.answer(statements), expected, statements)

    @needs_memory_limit
    def test_the_limit_counts_used_memory_and_not_reserved_addresses(self) -> None:
        threads = "import threading; go = threading.Event()\n"
        threads += "for _ in range(16): threading.Thread(target=go.wait).start()\ngo.set()"
        for statements, expected in (
            ("answer = len(bytearray(200 << 20)) >> 20", "200"),
            ("bytearray(300 << 20)", "MemoryError"),
            ("import mmap; mmap.mmap(-1, 300 << 20)", "OSError"),
            ("import mmap; mmap.mmap(-1, 8 << 30, mmap.MAP_PRIVATE, 0).close()", "done"),
            (threads, "done"),
        ):
            self.assertEqual(self.answer(statements), expected, statements)

    @needs_memory_limit
    def test_a_leak_of_shared_memory_ends_the_process(self) -> None:
        leak = "import mmap, time\nkept = [mmap.mmap(-1, 1 << 20) for _ in range(400)]\n"
        leak += "for each in kept: each.write(bytes(1 << 20))\ntime.sleep(60)"
        self.assertIn("exceeded the memory limit of 256 MiB", self.error_of(leak))
        self.assertEqual(self.answer("pass"), "done")


class PythonWithoutRoot(Python):
    node_type = UnprivilegedNode


class Output(Sandboxed):
    def test_prints_are_logged_and_a_malformed_result_fails_its_turn(self) -> None:
        self.start(Node())
        self.deploy(LANGUAGES / "evaluator.py")
        for statements, logged in (
            ("print('plain', 'words')", "plain words"),
            ("print(line, end='')", '"now_ms"'),
            ("print('{\"send\": []}')", "a result must be a JSON object on a line of its own"),
            ("print('many\\n' * 20_000)", "lines of standard output were dropped"),
        ):
            self.assertEqual(self.answer(statements), "done", statements)
            self.wait_for_log(logged)
        self.assertIn("sent", self.error_of("print('{\"id\": %d, \"sent\": []}' % request['id'])"))


if __name__ == "__main__":
    unittest.main()
