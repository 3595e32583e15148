"""Who is in, on three nodes: invitations, bans, quotas, and nodes that vouch for each other."""
import concurrent.futures
import json
import subprocess
import time
import unittest

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import Client, LoginRefused
from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.forensics import recover
from tests.system.support.node import javascript
from tests.system.support.visitors import Visited, batch, codes

JOIN = """
await Signet.open({ store: memoryStore(), ...JSON.parse(given[0]) }).then((me) => me.close().then(() => 'in'), ({ code }) => code).then(console.log)
"""


class NewCluster(unittest.TestCase):
    def test_it_admits_by_invitation_and_has_all_features_although_a_founder_is_late(self):
        cluster = self.enterContext(Cluster("abc", {"cluster": {"admission": ""}}, started=False))
        first = cluster["a"]
        first.start(stdout=subprocess.PIPE)
        with first.process.stdout as printed:
            started = json.loads(printed.readline())
        self.assertEqual((started["listening"], started["next"]), ([], f"signet member invite --data {first.data}"))
        cluster["b"].start()
        wait_for("two are ready", lambda: all(each.status().get("ready") for each in cluster.running()))
        self.assertGreaterEqual(first.replica()["level"], 5)
        cluster.signet("id", "new", "alice")
        join = "id", "publish", "alice", "--node", first.url
        self.assertIn("--invitation WORD", cluster.signet(*join, check=False).stderr)
        made = json.loads(cluster.signet(*started["next"].split()[1:], "--json").stdout)
        cluster.signet(*join, "--invitation", made["word"])


class Roster(Visited):
    def setUp(self):
        self.cluster = self.enterContext(Cluster("abc"))
        self.a, self.b, self.c = self.cluster.members
        wait_for("all are ready", lambda: all(each.status().get("ready") for each in self.cluster.members))

    def tearDown(self):
        for each in self.cluster.members:
            if each.running():
                self.assertEqual(each.stop(), 0)
        self.c.verify()

    def settle(self):
        index = max(each.replica()["applied_index"] for each in self.cluster.members)
        wait_for("all know it", lambda: all(each.replica()["applied_index"] >= index for each in self.cluster.members))

    def member(self, *words):
        done = self.cluster.signet("member", *words, "--data", self.cluster.followers()[0].data, "--json")
        self.warning = done.stderr
        self.settle()
        return [json.loads(line) for line in done.stdout.splitlines()]

    def join(self, at, word, identity=None):
        """As a stock client does: with a token that carries the identity."""
        client = Client(at.address, identity or envelope.Identity())
        client.cluster = bytes.fromhex(self.cluster.id)
        self.addCleanup(client.close)
        try:
            client.login_by_token(client.token(identity=client.identity.versions[0], invitation=word))
            return "in"
        except LoginRefused as refused:
            return refused.props.get("reason")

    def test_an_invitation_works_from_every_client_as_often_as_it_says(self):
        signet = self.cluster.signet
        self.member("admission", "invitation")
        (made,) = self.member("invite", "--uses", 3)
        for name in ("alice", "bob", "late"):
            signet("id", "new", name)
        self.assertIn("--invitation WORD", signet("id", "publish", "alice", "--node", self.a.url, check=False).stderr)
        self.assertIn(
            "in quotes",
            signet("id", "publish", "alice", "--invitation", made["link"].split("&")[0], check=False).stderr,
        )
        signet("id", "publish", "alice", "--invitation", made["link"])
        self.assertEqual(javascript(JOIN, json.dumps({"url": self.b.url})), "not_invited")
        self.assertEqual(javascript(JOIN, json.dumps({"invitation": made["link"]})), "in")
        as_typed = made["word"].upper().replace("-", " ") + "\r\n"
        options = signet(
            "token", "--as", "bob", "--invitation", as_typed, "--options", "--node", self.c.url
        ).stdout.split()
        self.assertEqual(len(self.member("list")), 2)
        message = subprocess.check_output(
            [
                self.a.process.args[0],
                "encode",
                "--as",
                "bob",
                "--to",
                "alice",
                "--privacy",
                "off",
                "--node",
                self.c.url,
                "hello",
            ],
            env=self.cluster.environment(),
        )
        subprocess.run(
            [
                "mosquitto_pub",
                "-h",
                "127.0.0.1",
                "-p",
                str(self.c.mqtt),
                *options,
                "-q",
                "1",
                "-t",
                "signet/v1/outbox",
                "-s",
            ],
            input=message,
            check=True,
        )
        self.assertIn("hello", signet("inbox", "--as", "alice", "--node", self.c.url).stdout)
        self.assertIn("used up", signet("id", "publish", "late", "--invitation", made["link"], check=False).stderr)
        self.assertEqual((len(self.member("list")), self.member("invitations")), (3, []))
        for each in self.cluster.members:
            kept = b"\0".join(recover(each.data)) + each.words().encode()
            self.assertNotIn(made["word"].replace("-", "").encode(), kept.lower().replace(b"-", b""))

    def test_the_last_uses_go_once_and_an_invitation_ends(self):
        self.member("admission", "invitation")
        self.member("invite", "--uses", 5, "--word", "class-7b-autumn")
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            self.assertEqual(
                list(pool.map(lambda at: self.join(at, "Class 7b Autumn"), self.cluster.members * 8)).count("in"), 5
            )
        (short,), (taken_back,) = self.member("invite", "--days", 0.00001), self.member("invite")
        self.member("withdraw", taken_back["number"])
        wait_for("its end", lambda: not self.member("invitations"))
        self.assertEqual([self.join(self.a, each["word"]) for each in (short, taken_back)], ["not_invited"] * 2)

    def test_a_closed_cluster_keeps_who_is_in_and_admits_nobody_else(self):
        inside, friend = self.attach(self.a), envelope.Identity()
        self.assertEqual(self.join(self.b, "", envelope.Identity(profile=b"x" * 7700)), "in")
        (made,) = self.member("invite")
        self.member("admission", "closed")
        for at in self.cluster.members:
            self.attach(at, inside.identity, topics=())
            self.assertEqual(self.refusal(lambda: self.attach(at, friend)), (0x87, "not_invited"))
            self.assertEqual(self.join(at, made["word"], friend), "not_invited")
        self.assertEqual(inside.ask_identity(publish=friend.versions[0])[0]["code"], "not_invited")
        inside.identity.next_version()
        self.assertEqual(inside.ask_identity(publish=inside.identity.versions[-1])[0]["code"], "ok")
        self.member("add", friend.permalink.hex())
        self.attach(self.c, friend)

    def test_a_ban_reaches_every_node_and_leaves_what_was_said(self):
        pupil, teacher = envelope.Identity(devices=3), self.attach(self.a)
        devices = [self.attach(at, pupil, device=i) for i, at in enumerate(self.cluster.members)]
        said = devices[0].send(batch(devices[0], devices[0].lane(teacher.identity.permalink), b"rude"))[0]["outcomes"][
            0
        ]
        begun = time.monotonic()
        self.member("ban", pupil.permalink.hex())
        self.assertEqual([self.closing(each) for each in devices], ["banned"] * 3)
        print(f"closed on three nodes within {time.monotonic() - begun:.2f} s")
        self.assertIn("rejoin with a new identity", self.warning)
        for at in self.cluster.members:
            self.assertEqual(self.refusal(lambda: self.attach(at, pupil)), (0x8A, "banned"))
        old = Client(self.a.address, pupil, version=4, client_id=devices[0].client_id)
        self.assertEqual(self.refusal(lambda: old.login_by_token(devices[0].token())), (5, None))
        teacher.subscribe(["signet/v1/seal"])
        self.assertNotIn("error", teacher.ask_proof(index=said["index"])[0])
        listed = next(each for each in self.member("list") if each["banned"])
        self.assertEqual((listed["who"], listed["sent_messages"]), (pupil.permalink.hex(), 1))
        teacher.send(batch(teacher, teacher.lane(pupil.permalink), b"come back"))
        self.member("unban", pupil.permalink.hex())
        self.assertEqual(self.attach(self.b, pupil).messages(1)[0]["content"], b"come back")

    def test_a_quota_holds_over_all_nodes_and_says_when_it_ends(self):
        wait_for("a day that does not end within the test", lambda: time.time() % 86400 < 86340, 70)
        self.member("quota", "--messages-per-day", 3)
        here, reader = self.attach(self.a), self.attach(self.c)
        there, lane = self.attach(self.b, here.identity, topics=["signet/v1/receipts"]), here.lane(
            reader.identity.permalink
        )
        here.send(batch(here, lane, b"1", b"2"))
        partly, not_at_all = batch(here, lane, b"3", b"4"), batch(here, lane, b"5")
        self.assertEqual(codes(there.send(partly)), ["accepted", "rateLimited"])
        receipt, ack = there.send(not_at_all)
        midnight = time.strftime("%Y-%m-%dT00:00:00Z", time.gmtime(time.time() + 86400))
        self.assertEqual(
            (receipt["quota"], ack["code"], ack["props"]["reason"]),
            ("messages_per_day", 0x97, "quota messages_per_day until " + midnight),
        )
        self.assertTrue(0 < receipt["retryAfterMs"] <= 86_400_000)
        self.assertEqual(sum(each.get("entry", {}).get("kind") == "batch_accepted" for each in self.b.log()), 2)
        self.member("quota", here.identity.permalink.hex(), "--messages-per-day", "unlimited")
        self.assertEqual(codes(here.send(partly)) + codes(here.send(not_at_all)), ["duplicate", "accepted", "accepted"])
        self.assertEqual(
            javascript(
                """
            const me = await Signet.open({ url: given[0], store: memoryStore() })
            me.on('error', ({ code, quota, retryAt }) => { console.log(code, quota, retryAt > new Date()); me.close() })
            for (const text of 'abcd') me.send(me.permalink, text).catch(() => {})""",
                self.a.url,
            ),
            "quota messages_per_day true",
        )
        self.cluster.signet("id", "new", "dora")
        send = ("send", "--as", "dora", "--to", "dora", "--node", self.a.url, "x")
        self.assertIn(
            "messages_per_day until " + midnight, self.cluster.signet(*send, "--count", 4, check=False).stderr
        )
        self.member("quota", "--messages-per-day", "default")
        self.assertIn("n 5", self.cluster.signet(*send).stdout)

    def test_who_knows_one_node_knows_all(self):
        wait_for("vouchers", lambda: all(each.status()["rows"]["vouchers"] == 6 for each in self.cluster.members))
        self.a.kill()
        self.cluster.leader()
        stranger = envelope.SigningKey().public.hex()
        self.assertEqual(
            [javascript(JOIN, json.dumps({"url": self.b.url, "nodeKey": key})) for key in (self.a.node_key, stranger)],
            ["in", "node_key"],
        )
        signet = self.cluster.signet
        signet("id", "new", "alice")
        publish = ("id", "publish", "alice", "--invitation")
        self.assertIn(
            "another node key",
            signet(
                *publish, f"{self.b.url}#invitation=x&cluster={self.cluster.id}&node={stranger}", check=False
            ).stderr,
        )
        signet(*publish, f"{self.c.url}#invitation=x&cluster={self.cluster.id}&node={self.a.node_key}")
        known = {each["node_key"] for each in json.loads((self.cluster.home / "clusters.json").read_text()).values()}
        self.assertEqual(known - {stranger}, {each.node_key for each in self.cluster.members})


if __name__ == "__main__":
    unittest.main()
