"""A program with test hooks says that it is not for production, and cannot be packaged by mistake."""
import os
import subprocess
import tempfile
import unittest

from tests.system.support.cluster import Cluster
from tests.system.support.commands import binary
from tests.system.support.node import SOURCE, Node


class WithTestHooks(unittest.TestCase):
    def test_a_node_from_a_configuration_file_warns_and_a_development_node_does_not(self):
        with Cluster("a") as cluster:
            self.assertRegex(cluster.leader().words(), "build_not_for_production.*contains test hooks")
            examined = cluster.signet("doctor", "--config", cluster.conf, "--name", "a", check=False)
            self.assertRegex(examined.stdout, "warning +build +this program contains test hooks")
        with Node() as node:
            self.assertNotIn("build_not_for_production", node.words())

    def test_it_is_not_packaged(self):
        with tempfile.TemporaryDirectory() as into:
            environment = {**os.environ, "SIGNET_BUILD": os.path.dirname(binary())}
            done = subprocess.run([SOURCE / "tools/package", into], env=environment, capture_output=True, text=True)
            self.assertEqual(done.returncode, 1)
            self.assertIn("contains test hooks", done.stderr)
            self.assertEqual(os.listdir(into), [])


if __name__ == "__main__":
    unittest.main()
