"""A watcher on one node of three, with a grant that was given at another and is revoked at a third."""
import json
import subprocess
import sys
import time
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.client.signet_client.client import METRICS, STATUS
from tests.system.cluster.test_sessions import Sessions, setUpModule  # noqa: F401

BOTH = (STATUS, METRICS)


def parts_withheld(shown, whole, where=""):
    """Where a watcher is not shown a part that a status has, beside texts."""
    if isinstance(whole, dict) and isinstance(shown, dict):
        return [each for name in whole if name in shown for each in parts_withheld(shown[name], whole[name], where + "/" + name)]
    if isinstance(whole, list) and isinstance(shown, list):
        return [each for pair in zip(shown, whole) for each in parts_withheld(*pair, where)]
    return [where] if isinstance(whole, dict) else []


class Watching(Sessions):
    def monitor(self, member, *arguments):
        return json.loads(self.cluster.signet("monitor", *arguments, "--data", member.data, "--json").stdout)

    def test_a_second_host_reads_metrics_until_the_grant_is_revoked(self):
        self.cluster.signet("id", "new", "carol")
        self.cluster.signet("id", "publish", "carol", "--node", self.b.url)
        self.cluster.wait_until_all_follow()
        self.monitor(self.a, "grant", "carol", "--days", "7")
        self.cluster.wait_until_all_follow()
        for member in self.cluster.members:
            watching = ("monitor", "--as", "carol", "--node", member.url)
            status = json.loads(self.cluster.signet(*watching, "--json").stdout)
            self.assertEqual((status["node"], len(status["cluster_members"])), (member.name, 2))
            self.assertEqual(parts_withheld(status, member.status()), [])
            self.assertIn("signet_cluster_voters 3\n", self.cluster.signet(*watching, "--metrics").stdout)
            shown = subprocess.run(["mosquitto_sub", "-V", "5", *self.stock("carol", member, "prometheus"), "-t", METRICS, "-C", "1", "-W", "20"],
                                   capture_output=True, text=True, timeout=60)
            self.assertIn("signet_cluster_voters 3\n", shown.stdout)

    def test_a_revocation_at_one_node_ends_open_connections_on_all_at_once(self):
        carol, mallory = self.person(), self.person()
        self.cluster.wait_until_all_follow()
        who = carol.permalink.hex()
        self.monitor(self.a, "grant", who)
        self.cluster.wait_until_all_follow()
        watchers = [self.attach(member, carol, "at " + member.name, topics=BOTH) for member in self.cluster.members]
        for watcher, member in zip(watchers, self.cluster.members):
            status, metrics = watcher.watch()
            self.assertEqual(status["node"], member.name)
            self.assertIn("signet_peer_linked", metrics)
            self.assertEqual(self.attach(member, mallory, topics=()).subscribe(BOTH), [0x87, 0x87])
        for watcher in watchers:  # the next pictures are 2 s away, and so is whoever looks at the grant without being woken
            watcher.subscribe(BOTH)
        begin = time.monotonic()
        self.monitor(self.c, "revoke", who)
        for watcher, member in zip(watchers, self.cluster.members):
            with self.assertRaises(mqtt.Closed):
                watcher.pump(None, 5)
            took = time.monotonic() - begin
            print(f"{member.name}: closed {1000 * took:.0f} ms after the command began", file=sys.stderr)
            self.assertLess(took, 1.5)
            self.assertEqual(watcher.disconnect_code, 0x98)
        for member in self.cluster.members:
            self.assertEqual(self.attach(member, carol, topics=()).subscribe(BOTH), [0x87, 0x87])
        self.assertEqual([each["watches"] for each in self.monitor(self.b, "list") if each["who"] == who], [False])

    def test_a_node_stops_in_order_while_it_is_watched(self):
        carol = self.person()
        self.cluster.wait_until_all_follow()
        self.monitor(self.a, "grant", carol.permalink.hex())
        self.cluster.wait_until_all_follow()
        watcher = self.attach(self.b, carol, topics=BOTH + ("signet/v1/session",))
        watcher.watch(2)
        begin = time.monotonic()
        self.assertEqual(self.b.stop(), 0)
        self.assertLess(time.monotonic() - begin, 10)
        with self.assertRaises(mqtt.Closed):
            watcher.pump(None, 5)
        self.assertEqual([notice["closing"] for notice in watcher.notices], ["shutting_down"])

    def test_a_grant_outlives_the_node_at_which_it_was_given(self):
        carol = self.person()
        leader = self.cluster.leader()
        self.monitor(leader, "grant", carol.permalink.hex())
        leader.kill()
        self.cluster.leader()
        other = self.cluster.followers()[0]
        status, _ = self.attach(other, carol, topics=BOTH).watch()
        self.assertIn("no link to " + leader.name, [each["what"] for each in status["problems"]])


if __name__ == "__main__":
    unittest.main()
