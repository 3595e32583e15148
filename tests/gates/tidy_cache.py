#!/usr/bin/env python3
"""The cache of clang-tidy results never hides a finding."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SKIPPED = 77
MOVE = "namespace std { template <class T> T&& move(T& value) { return static_cast<T&&>(value); } }\n"
HEADER = MOVE + "struct text { text(); text(text&&); };\nvoid take(text);\nvoid use(const text&);\n"
SOURCE = '#include "text.hpp"\nvoid f() { text a, b; take(std::move(a)); use(LATER); }\n'


class Cache(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.runs = self.work / "runs"
        self.runs.write_text("")
        wrapper = self.work / "clang-tidy-22"
        real = shutil.which("clang-tidy-22")
        wrapper.write_text(f'#!/bin/sh\n[ "$1" = --version ] || echo >>{self.runs}\nexec {real} "$@"\n')
        wrapper.chmod(0o755)

    def check(self, clone, used_later):
        """Returns the findings, and how often clang-tidy has run so far."""
        directory = self.work / clone
        directory.mkdir(exist_ok=True)
        shutil.copy(ROOT / ".clang-tidy", directory)
        (directory / "text.hpp").write_text(f"{HEADER}#define LATER {used_later}\n")
        (directory / "a.cpp").write_text(SOURCE)
        environment = {"PATH": f"{self.work}:{os.environ['PATH']}", "HOME": self.work, "PYTHONPATH": ROOT / "tools"}
        program = "from linting import tidy; exit(not tidy.passes(['a.cpp'], tidy.FLAGS))"
        command = [sys.executable, "-B", "-c", program]
        done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True)
        self.assertEqual((done.returncode != 0, done.stderr), (done.stdout != "", ""))
        return done.stdout, len(self.runs.read_text())

    def test_a_clean_result_is_reused_in_another_clone(self):
        self.assertEqual(self.check("first", "b"), ("", 1))
        self.assertEqual(self.check("second", "b"), ("", 1))

    def test_a_change_of_a_header_reveals_a_use_after_move_every_time(self):
        self.assertEqual(self.check("first", "b"), ("", 1))
        for _ in range(2):
            self.assertIn("bugprone-use-after-move", self.check("first", "a")[0])


if __name__ == "__main__":
    if not shutil.which("clang-tidy-22"):
        sys.exit(SKIPPED)
    unittest.main()
