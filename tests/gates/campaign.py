#!/usr/bin/env python3
"""tools/campaigns draws seeds and resumes. It runs in a repository whose tools/test only records its arguments."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORDER = """#!/bin/sh
[ "$1" != "$FUZZES_DURING" ] || { tools/campaigns fuzz && : >.git/calls; }
echo "$*" >>.git/calls
[ "$1" != "$KILLS" ] || kill -9 $PPID
[ "$1" != "$FAILS" ]
"""


class Campaign(unittest.TestCase):
    def setUp(self):
        self.clone = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.clone / "tools").mkdir()
        shutil.copy(ROOT / "tools/campaigns", self.clone / "tools")
        shutil.copy(ROOT / ".gitignore", self.clone)
        (self.clone / "tools/test").write_text(RECORDER)
        (self.clone / "tools/test").chmod(0o755)
        commit = "git init -q && git add . && git -c user.name=test -c user.email=test@localhost commit -qm test"
        subprocess.run(commit, shell=True, cwd=self.clone, check=True, env={"PATH": "/usr/bin:/bin"})

    def campaign(self, *arguments, status=0, **faults):
        """Returns the arguments of each call of tools/test."""
        calls = self.clone / ".git/calls"
        calls.write_text("")
        command, environment = [self.clone / "tools/campaigns", *arguments], {"PATH": "/usr/bin:/bin", **faults}
        done = subprocess.run(command, env=environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertEqual(done.stdout.endswith("campaign OK\n"), status == 0)
        for call in calls.read_text().splitlines():
            self.assertIn(f"tools/test {call}", done.stdout)
        return calls.read_text().splitlines()

    def test_each_finished_campaign_has_new_seeds(self):
        first, second = self.campaign(), self.campaign()
        self.assertEqual((len(first), len(second)), (8, 8))
        self.assertEqual(set(first) & set(second), {"asan", "s3", "package"})

    def test_a_failed_stage_does_not_stop_the_others_and_is_repeated_with_its_seed(self):
        first = self.campaign(status=1, FAILS="crash")
        self.assertEqual(len(first), 8)
        self.assertEqual(self.campaign(), [first[1]])

    def test_a_killed_campaign_continues_with_the_interrupted_stage(self):
        first = self.campaign(status=-9, KILLS="product")
        rest = self.campaign()
        self.assertEqual((len(first), len(rest), rest[0]), (3, 6, first[2]))

    def test_campaigns_that_run_at_the_same_time_keep_all_results(self):
        first = self.campaign("crash", "s3", status=1, FAILS="s3", FUZZES_DURING="crash")
        self.assertEqual(self.campaign("crash", "s3", "fuzz"), [first[1]])

    def test_a_change_of_the_source_repeats_the_stages_that_had_passed(self):
        first = self.campaign(status=1, FAILS="crash")
        (self.clone / "fix.cpp").write_text("")
        self.assertEqual(self.campaign(), first)

    def test_a_change_of_the_manual_repeats_nothing(self):
        first = self.campaign(status=1, FAILS="crash")
        (self.clone / "CHANGELOG.md").write_text("")
        self.assertEqual(self.campaign(), [first[1]])

    def test_the_product_test_has_its_own_duration(self):
        calls = self.campaign("simulator", "product", "--product-minutes", "120")
        self.assertEqual([each.split()[-1] for each in calls], ["10", "120"])

    def test_a_restart_draws_new_seeds(self):
        first = self.campaign("crash", status=1, FAILS="crash")
        self.assertNotEqual(self.campaign("crash", "--restart"), first)

    def test_an_unknown_stage_runs_nothing(self):
        self.assertEqual(self.campaign("simulator", "fuzzing", status=2), [])


if __name__ == "__main__":
    unittest.main()
