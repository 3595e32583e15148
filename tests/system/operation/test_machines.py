"""Nodes and bots on machines that differ, each made up in namespaces of its own. Skipped where there are none."""
import os
import pathlib
import socket
import subprocess
import sys
import time
import unittest

from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.node import Node

RESOLVER = """#!/usr/bin/python3
import socket
import signet_bot
bot = signet_bot.Bot("resolver", network=True)
bot.on("text")(lambda c: c.reply(socket.gethostbyname(c.text)))
bot.run()
"""


class Machines(unittest.TestCase):
    def replace(self, path, text, directory):
        """Another file under that name, as package managers and DHCP clients leave it."""
        new = directory / str(time.monotonic_ns())
        new.write_text(text)
        new.chmod(0o644)
        subprocess.run(["mount", "--bind", new, path], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", path], check=True)

    def test_a_bot_runs_where_memory_is_not_executable_and_finds_names_in_a_new_file(self):
        if (setting := pathlib.Path("/proc/sys/vm/memfd_noexec")).exists():
            setting.write_text("1")  # of this namespace of processes
        node = self.enterContext(Node())
        program = node.directory / "resolver.py"
        program.write_text(RESOLVER)
        program.chmod(0o755)
        node.signet("bot", "deploy", program, "--allow-network", "--data", node.data)
        node.signet("id", "new", "alice")
        for address in ("192.0.2.1", "192.0.2.2"):
            self.replace("/etc/hosts", address + " service\n", node.directory)
            node.signet("send", "--as", "alice", "--to", "resolver", "--node", node.url, "service")
            wait_for(address, lambda: address in node.signet("inbox", "--as", "alice", "--node", node.url).stdout)
        self.assertEqual(node.status()["bots"][0]["failures"], 0)

    def test_nodes_link_by_name_and_a_mute_name_server_holds_no_store(self):
        cluster = self.enterContext(Cluster("abc"))
        for each in cluster.members:
            each.stop()
        mute = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        mute.bind(("127.0.0.1", 53))
        self.replace("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n", cluster.directory)
        self.replace("/etc/hosts", "127.0.0.1 nodes.test\n", cluster.directory)
        cluster.conf.write_text(cluster.conf.read_text().replace('link = "127.0.0.1', 'link = "nodes.test'))
        for each in cluster.members:
            each.start()
        cluster.wait_until_all_follow()
        cluster["b"].kill()
        cluster["c"].kill()
        self.replace("/etc/hosts", "", cluster.directory)
        mute.settimeout(30)
        mute.recv(512)
        cluster["a"].process.terminate()
        wait_for("its store", lambda: cluster.signet("verify", cluster["a"].data, check=False).returncode == 0)


if __name__ == "__main__":
    if os.environ.get("IN_OWN_NAMESPACES") and os.getpid() == 1:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        unittest.main()
    apart = [
        "unshare",
        "--mount",
        "--net",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
        "env",
        "IN_OWN_NAMESPACES=1",
    ]
    sys.exit(77 if subprocess.call([*apart, "true"]) else subprocess.call([*apart, sys.executable, *sys.argv]))
