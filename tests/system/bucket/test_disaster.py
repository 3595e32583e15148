"""Scheduled backups, and the recovery of a cluster and a gateway from the location of their backups and their secrets alone."""
import base64
import os
import re
import shutil
import time
import unittest
import urllib.request

from tests.system.bucket.machines import MachinesCase
from tests.system.support.processes import wait_for
from tests.system.support.talking import lines

from tests.system.gateway.gateway_fixture import Gateway


class Disaster(MachinesCase):
    def catalog(self, kind):
        found = lines(self.signet("backups", self.location, "--passphrase-file", self.key, "--json", check=False))
        return [each for each in found if each.get("kind") == kind]

    def start_gateway(self):
        self.gateway_secret = "--passphrase-file", self.here / "gateway.key"
        self.signet("encryption", "new-key", self.gateway_secret[1])
        self.gateway = Gateway(self.client, [self.node.url])
        self.gateway.flags += ["--backup", self.location, "--backup-passphrase-file", self.gateway_secret[1]]
        self.addCleanup(self.gateway.shut_down)
        self.gateway.start()
        self.talk("gateway", "add", "sensor", "--allow", "bob")
        self.gateway.wait_for_log("backup_saved accounts=1")
        saved = len(self.gateway.log_lines("backup_saved"))
        self.talk("id", "rotate", "sensor", "--home", self.client.home / "gateway")
        wait_for("a backup with the new keys", lambda: len(self.gateway.log_lines("backup_saved")) > saved)
        self.password = self.talk("gateway", "add", "late", "--allow", "bob")[0]["password"]
        self.gateway.wait_for_log("backup_saved accounts=2")

    def assert_gateway_returns(self):
        home = self.client.home / "gateway"
        self.gateway.start()
        self.gateway.wait_for_log("backup_failed", "backups of another gateway")
        wait_for("the metric", lambda: self.gateway.metrics()["backup_overdue_seconds"] > 0)
        self.gateway.shut_down()
        shutil.rmtree(home)
        self.assertNotEqual(
            self.signet("gateway", "restore", self.location, "--passphrase-file", self.key, check=False).returncode, 0
        )
        self.assertEqual(
            self.gateway.command("gateway", "restore", self.location, *self.gateway_secret)[0]["restored"],
            ["late", "sensor"],
        )
        (home / "clusters.json").unlink()
        saved = len(self.gateway.log_lines("backup_saved"))
        self.gateway.start()
        login = {"Authorization": "Basic " + base64.b64encode(f"late:{self.password}".encode()).decode()}
        request = urllib.request.Request(
            self.gateway.url("/v1/messages/bob"), b"21 C", login | {"Content-Type": "text/plain"}
        )
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60).close()
        self.assertEqual(self.inbox("bob")[-1], "21 C")
        wait_for("the next backup of the gateway", lambda: len(self.gateway.log_lines("backup_saved")) > saved)

    def erase_and_wait(self, who, erasures):
        self.order("member", "erase", self.signet("id", "show", who, "--permalink").stdout.strip())
        saved = f"recovery_record_saved erasures={erasures}"
        wait_for(saved, lambda: any(saved in each.words() for each in self.machines), 60)
        wait_for(
            "the recovery record",
            lambda: [each["erasures"] for each in self.catalog("recovery_record")] == [erasures],
            60,
        )

    def survive(self):
        for each in self.machines:  # only the recovery record must know of the erasure
            each.variables["SIGNET_BACKUP_CONTINUOUS_INTERVAL_S"] = "0"
        self.set_up_cluster("--backup", self.location)
        shutil.copy(self.node.directory / "recovery.key", self.key)
        wait_for("a verified backup", lambda: any("backup_verified" in each.words() for each in self.machines), 60)
        self.order("member", "admission", "open")
        self.meet()
        self.start_gateway()
        self.deploy_diary(self.client.directory)
        self.send("alice", "diary", "before")
        self.assertTrue(self.inbox("alice", "--limit", 1, "--wait", 60))
        self.send("him", "bob", "erased-marker", "--privacy", "off")
        self.attach(content := os.urandom(100_000))
        by_hand = "backup", self.location, "--data", "a", "--config", "cluster.conf"
        self.assert_refused(
            self.node.signet(*by_hand, *self.gateway_secret, check=False), 73, "not the recovery secret"
        )
        self.node.signet(*by_hand)
        time.sleep(1)  # In a directory, the second is the name of a backup.
        self.send("alice", "bob", "only in the partial backup")
        self.backup("--without-files")
        self.erase_and_wait("him", 1)

        self.gateway.kill()
        shutil.rmtree(self.client.home / "gateway")
        for each in self.machines:
            each.lose_disk()
        self.finish(
            *[
                self.begin(each, "restore", self.location, "--name", each.name, "--passphrase-file", self.key)
                for each in self.machines
            ]
        )
        self.start_all()
        self.assertIn("another node key", self.try_talk("inbox", "--as", "bob").stderr)
        (self.client.home / "clusters.json").unlink()
        self.assertEqual(self.inbox("bob")[::2], ["gone", "only in the partial backup"])
        self.assertTrue(self.saved("bob") == [content])
        self.send("alice", "diary", "later")
        wait_for("the bot's state", lambda: "later after before" in self.inbox("alice"))
        self.assert_gateway_returns()
        self.order("bucket", "take-over", self.location, "--yes")
        self.erase_and_wait("alice", 2)
        for each in self.machines:
            each.stop()
            self.assertIn("verify OK", self.signet("verify", each.data).stdout)
            self.assertNotIn(b"erased-marker", (each.data / "data.mdb").read_bytes())

    def test_three_nodes_and_a_bucket(self):
        self.survive()

    def test_one_node_and_a_directory(self):
        del self.machines[1:]
        self.location = str(self.here / "backups")
        os.mkdir(self.location)
        self.survive()

    def test_a_node_without_a_link_gets_its_new_link_key(self):
        del self.machines[1:]
        self.write_config("--backup", self.location)
        self.finish(self.invite(0)[0])
        shutil.copy(self.node.directory / "recovery.key", self.key)
        config, removed = re.subn(r"(?m)^link = .*\n", "", self.node.conf.read_text())
        self.assertEqual(removed, 1)
        self.node.conf.write_text(config)
        self.start_all()
        wait_for("a verified backup", lambda: "backup_verified" in self.node.words(), 60)
        wait_for("the recovery record", lambda: "recovery_record_saved" in self.node.words(), 60)
        self.assertTrue(self.catalog("recovery_record"))
        self.node.lose_disk()
        restore = "restore", self.location, "--config", "cluster.conf", "--passphrase-file", self.key, "--json"
        link_key = lines(self.node.signet(*restore))[-1]["link_key"]
        self.assertEqual(re.findall('(?m)^link_key = "(.*)"', self.node.conf.read_text()), [link_key])
        self.start_all()


if __name__ == "__main__":
    unittest.main()
