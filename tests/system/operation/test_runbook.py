"""docs/operate/runbook.md: all its commands, in their order, in one shell. Only the ports are others."""
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest

from tests.system.support.cluster import free_ports
from tests.system.support.node import SOURCE, binary


class Runbook(unittest.TestCase):
    def test_the_first_year(self):
        page = (SOURCE / "docs/operate/runbook.md").read_text()
        blocks = re.findall(r"^```(\w*)\n(.*?)^```", page, re.S | re.M)
        self.assertEqual({kind for kind, _ in blocks}, {"sh"})
        self.assertNotRegex(page, "`(signet|systemctl) ", "a command outside of a block is not run")
        script = "".join(text for _, text in blocks)
        ports = sorted(set(re.findall(r"127\.0\.0\.1:\d+", script)))
        free = dict(zip(ports, free_ports(len(ports))))
        script = re.sub(r"127\.0\.0\.1:\d+", lambda found: f"127.0.0.1:{free[found[0]]}", script)
        here = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        env = {key: value for key, value in os.environ.items() if not key.startswith("SIGNET_")}
        env.update(HOME=str(here), PATH=os.path.dirname(binary()) + ":" + env["PATH"])
        with open(here / "said", "w") as said, subprocess.Popen(
            ["bash", "-euc", script],
            cwd=here,
            env=env,
            stdout=said,
            stderr=said,
            stdin=subprocess.DEVNULL,
            start_new_session=True,
        ) as shell:
            try:
                shell.wait(150)
            finally:
                output = (here / "said").read_text()
                if shell.returncode != 0:
                    print(output)
                    os.killpg(shell.pid, signal.SIGKILL)
        self.assertEqual(shell.returncode, 0)
        for promised in re.findall("# → (.*)", script):
            self.assertIn(promised, output)
            output = output[output.index(promised) + len(promised) :]


if __name__ == "__main__":
    unittest.main()
