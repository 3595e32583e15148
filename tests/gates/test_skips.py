"""skips.py, on the reports that CTest writes for real test programs."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

GATE = pathlib.Path(__file__).with_name("skips.py")
PYTHON_TEST = """import unittest
print("a long log\\n" * 5000, flush=True)
class Test(unittest.TestCase):
    @unittest.skipIf({skips}, "needs a program")
    def test(self):
        pass
unittest.main()
"""
NODE_TEST = "require('node:test')('case', {{ skip: {skips} }}, () => {{}})"


class Skips(unittest.TestCase):
    def check(self, interpreter, program):
        work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (work / "program").write_text(program)
        (work / "CTestTestfile.cmake").write_text(
            f"add_test(sample {interpreter} program)\nset_tests_properties(sample PROPERTIES SKIP_RETURN_CODE 77)\n"
        )
        options = ["--output-junit", "report.xml", "--test-output-truncation", "head"]
        subprocess.run(["ctest", *options], cwd=work, check=True, capture_output=True)
        return subprocess.run([sys.executable, GATE, work / "report.xml"], capture_output=True, text=True)

    def test_complete_runs_pass(self):
        self.assertEqual(self.check(sys.executable, PYTHON_TEST.format(skips=False)).returncode, 0)
        self.assertEqual(self.check("node", NODE_TEST.format(skips="false")).returncode, 0)

    def test_a_skipped_program_fails(self):
        done = self.check("sh", "echo there is no browser; exit 77")
        self.assertEqual(done.returncode, 1)
        self.assertIn("sample did not run: there is no browser", done.stdout)

    def test_a_skipped_case_fails(self):
        for program in (sys.executable, PYTHON_TEST.format(skips=True)), ("node", NODE_TEST.format(skips="true")):
            done = self.check(*program)
            self.assertEqual(done.returncode, 1)
            self.assertIn("sample has skipped cases", done.stdout)

    def test_a_missing_report_fails(self):
        self.assertEqual(subprocess.run([sys.executable, GATE, "/nonexistent"], capture_output=True).returncode, 1)


if __name__ == "__main__":
    unittest.main()
