"""An operator changes who belongs to a cluster, with the commands of the runbook: add, remove, transfer, grow, recover."""
import concurrent.futures
import json
import shutil
import sys
import tempfile
import unittest

from tests.system.support.cluster import Cluster, wait_for


class Alone(Cluster):
    """A cluster of one: founded at once, before the file names its link key."""

    def found(self):
        self.write()
        self.members[0].init()
        self.write()


class Members(unittest.TestCase):
    def cluster_of(self, names, kind=Cluster, **options):
        cluster = kind(names, **options)
        self.addCleanup(lambda: cluster.__exit__(*sys.exc_info()))
        return cluster.__enter__()

    def cluster(self, cluster, member, *words, check=True):
        return cluster.signet("cluster", *words, "--data", member.data, check=check, timeout=150)

    def status(self, cluster, member):
        return json.loads(self.cluster(cluster, member, "status", "--json").stdout)

    def roles(self, cluster, member):
        return {each["node"]: each["role"] for each in self.status(cluster, member)["members"]}

    def test_every_node_shows_the_leaders_picture_and_leadership_can_be_handed_over(self):
        cluster = self.cluster_of("abc")
        leader = cluster.leader()
        cluster.wait_until_all_follow()
        for member in cluster.members:
            said = self.status(cluster, member)
            self.assertEqual((said["leader"], said["answered_by"], said["stale"]), (leader.name, leader.name, False))
            self.assertEqual({each["node"] for each in said["members"]}, set("abc"))
            self.assertTrue(said["survives_any"])
        follower = cluster.followers()[0]
        self.cluster(cluster, follower, "transfer", follower.name)
        self.assertEqual(cluster.leader().name, follower.name)
        text = self.cluster(cluster, leader, "status").stdout
        self.assertIn(f"leader {follower.name}", text)
        self.assertIn("any one node may fail: yes", text)

    def test_voters_below_the_reserve_do_not_count_towards_fault_tolerance(self):
        reserve = 2 * shutil.disk_usage(tempfile.gettempdir()).free
        cluster = self.cluster_of("abc", settings={"storage": {"free_bytes_min": reserve}})
        leader = cluster.leader()
        wait_for("all are low", lambda: {each["room"] for each in self.status(cluster, leader)["members"]} == {"low"})
        self.assertRegex(self.cluster(cluster, leader, "status").stdout, "(?s)may fail: no.*new messages are refused")

    def test_a_node_is_added_votes_and_is_removed_also_when_it_leads(self):
        cluster = self.cluster_of("abc")
        cluster.leader()
        new = cluster.add("d")
        new.start()
        said = self.cluster(cluster, cluster.followers()[0], "add", "d")
        self.assertIn("d is a voter", said.stdout)
        self.assertEqual(self.roles(cluster, new), {"a": "voter", "b": "voter", "c": "voter", "d": "voter"})
        cluster.wait_until_all_follow()
        self.cluster(cluster, cluster["a"], "transfer", "d")
        self.assertEqual(cluster.leader().name, "d")
        self.cluster(cluster, new, "remove", "d")
        wait_for("d knows of its removal", lambda: new.replica().get("role") == "removed")
        self.assertIn("removed from the cluster", new.status()["problems"][0]["what"])
        self.assertIn("this node was removed", self.cluster(cluster, new, "status").stdout)
        for words in (["actor", "query", "shop", "order/1", "status"], ["cluster", "remove", "b"], ["backup", "stale"],
                      ["retention", "erasures"], ["archive", "."]):
            refused = cluster.signet(*words, "--data", new.data, check=False)
            self.assertEqual((refused.returncode, "this node was removed" in refused.stderr), (73, True), words)
        self.assertEqual(self.roles(cluster, cluster["a"]), {"a": "voter", "b": "voter", "c": "voter"})
        self.assertNotEqual(self.cluster(cluster, cluster["a"], "add", "nobody", "--wait", "1", check=False).returncode, 0)

    def test_without_a_quorum_commands_give_up_and_say_why(self):
        cluster = self.cluster_of("abc")
        last, *others = cluster.members
        cluster.wait_until_all_follow()
        cluster.signet("id", "new", "alice")
        cluster.signet("id", "publish", "alice", "--node", last.url)
        for member in others:
            member.kill()
        wait_for("no leader", lambda: last.replica().get("leader") == "")
        self.assertFalse(self.status(cluster, last)["survives_any"])
        commands = {
            "no majority of the nodes": ["member", "admission", "closed", "--data", last.data],
            "cannot reach a quorum": ["backup", "stale", "--data", last.data],
            "To use the log that it has": ["retention", "erasures", "--data", last.data],
            "has no quorum": ["query", "alice", "status", "--as", "alice", "--node", last.url],
        }
        with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
            ended = pool.map(lambda words: cluster.signet(*words, check=False), commands.values())
        for reason, done in zip(commands, ended):
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn(reason, done.stderr)
        self.assertFalse((cluster.directory / "stale").exists())
        last.stop()
        listed = json.loads(cluster.signet("retention", "erasures", "--data", last.data).stdout)
        backup = json.loads(cluster.signet("backup", "stopped", "--data", last.data, "--json").stdout)
        self.assertEqual(backup["time_ms"], listed["time_ms"])  # that of the node's last entry

    def test_an_unknown_name_is_refused_and_a_removal_can_be_repeated(self):
        cluster = self.cluster_of("abc")
        cluster.leader()
        for command in ("add", "remove", "transfer"):
            refused = self.cluster(cluster, cluster["a"], command, "typo", check=False)
            self.assertEqual(refused.returncode, 73, command)
            self.assertIn('unknown node "typo"; the known nodes are a, b, c', refused.stderr)
        self.cluster(cluster, cluster["a"], "remove", "c")
        removed = cluster["c"]
        for member in cluster.members:
            member.stop()
        cluster.members.remove(removed)
        cluster.write()
        for member in cluster.members:
            member.start()
        # Only the log still knows that c was a member.
        leader = cluster.leader()
        self.cluster(cluster, leader, "remove", "c")
        self.assertEqual(self.roles(cluster, leader), {"a": "voter", "b": "voter"})

    def test_founders_are_not_counted_once_another_node_has_joined(self):
        cluster = self.cluster_of("ab")
        cluster.leader()

        def advice():
            done = cluster.signet("config", "check", cluster.conf, "--name", "a")
            return done.stdout + done.stderr

        self.assertIn("2 founders: an even number", advice())
        cluster.add("c").start()
        self.cluster(cluster, cluster["a"], "add", "c")
        self.assertNotIn("founders", advice())

    def test_a_node_that_lost_its_disk_comes_back_as_a_voter_by_recover(self):
        cluster = self.cluster_of("abc")
        cluster.leader()
        lost = cluster.followers()[0]
        lost.kill()
        shutil.rmtree(lost.data)
        refused = cluster.signet("node", "init", "--config", cluster.conf, "--name", lost.name, check=False)
        self.assertEqual(refused.returncode, 73)
        self.assertIn("signet recover", refused.stderr)
        shutil.rmtree(lost.data)
        said = json.loads(cluster.signet("recover", "--config", cluster.conf, "--name", lost.name, "--json").stdout)
        self.assertEqual(said["lines"], [f"[nodes.{lost.name}]", f'link_key = "{said["link_key"]}"'])
        lost.link_key, lost.node_key = said["link_key"], said["node_key"]
        cluster.write()
        lost.start()
        wait_for("the node to vote again", lambda: any(
            each["node"] == lost.name and each["role"] == "voter" and each["id"] > 1000
            for each in lost.replica().get("members", [])), 60)
        cluster.wait_until_all_follow()

    def test_one_node_grows_to_three(self):
        cluster = self.cluster_of("a", Alone)
        first = cluster["a"]
        cluster.leader()
        for name in "bc":
            cluster.add(name).start()
            said = self.cluster(cluster, first, "add", name)
            self.assertIn(f"{name} is a standby", said.stdout)
            self.assertIn("signet node grow", said.stdout)
        running = cluster.signet("node", "grow", "--config", cluster.conf, "--name", "a", check=False)
        self.assertEqual(running.returncode, 71)  # locked
        cluster.wait_until_all_follow()
        self.assertEqual(first.stop(), 0)
        self.assertIn("a b c", cluster.signet("node", "grow", "--config", cluster.conf, "--name", "a").stdout)
        again = cluster.signet("node", "grow", "--config", cluster.conf, "--name", "a", check=False)
        self.assertEqual(again.returncode, 1)
        first.start()
        cluster.leader()
        cluster.wait_until_all_follow()
        self.assertEqual(self.roles(cluster, cluster["c"]), {"a": "voter", "b": "voter", "c": "voter"})
        first.kill()
        wait_for("another leader", lambda: any(each.replica().get("leads_surely") for each in (cluster["b"], cluster["c"])))


if __name__ == "__main__":
    unittest.main()
