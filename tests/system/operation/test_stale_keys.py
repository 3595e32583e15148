"""An old backup can announce encryption keys that their devices have deleted. No message is accepted for those alone."""
import pathlib
import shutil
import unittest

from tests.system.gateway.described_http import Client, texts
from tests.system.gateway.gateway_fixture import Gateway
from tests.system.support.node import javascript
from tests.system.support.operating import Operating
from tests.system.support.processes import wait_for

APP = """
const [url, to] = given
const me = await Signet.open({ url, store: memoryStore() })
console.log(await me.send(to, 'from an app').then(() => 'accepted', ({ code, reason }) => `${code} ${reason}`))
await me.close()
"""


class StaleKeys(Operating):
    def set_day(self, day: int) -> None:
        """Stops the nodes, and sets the date of every process that starts from now on."""
        for node in self.cluster.members:
            node.stop()
            (node.data / "clock").unlink(missing_ok=True)  # as after a reboot
        variables = self.cluster.environment() | {
            "LD_PRELOAD": str(next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))),
            "FAKETIME": f"+{day}d",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
        }
        self.cluster.environment = lambda: variables

    def start_nodes(self) -> None:
        for node in self.cluster.members:
            node.start()
        if len(self.cluster.members) == 1:
            wait_for("a leader", lambda: self.node.replica().get("role") == "leader")
            self.try_order("clock", "accept")
        self.serving(*self.cluster.members)

    def run_on_day(self, day: int) -> None:
        self.set_day(day)
        self.start_nodes()

    def restore_on_day(self, day: int, backup: str) -> None:
        self.set_day(day)
        for self.node in reversed(self.cluster.members):
            self.assertEqual(self.restore(self.here / backup, "--name", self.node.name).returncode, 0)
        self.start_nodes()

    def read(self, who: str) -> list[str]:
        return [each.get("text", "unreadable") for each in self.talk("inbox", "--as", who)]

    def assert_refused(self, to: str) -> None:
        sent = self.try_talk("send", "--as", "alice", "--to", to, "unreadable")
        self.assertNotEqual(sent.returncode, 0)
        self.assertIn("has not connected since the cluster was restored", sent.stderr)

    def test_every_sender_refuses_until_the_recipient_has_connected(self) -> None:
        self.found("a")
        gateway = Gateway(self.cluster, [self.node.url])
        account = gateway.add_account("sensor", "--allow", "bob")
        bob = self.permalink_of("bob")
        self.order("backup", self.here / "old")
        for day in 31, 39:  # Bob replaces his key, and then deletes the old one
            self.run_on_day(day)
            self.read("bob")
        for seen in self.cluster.home.glob(f"contacts/{bob}/readers-*"):
            seen.unlink()  # Alice shares his home, and must not know the new key
        self.restore_on_day(40, "old")

        gateway.start()
        self.addCleanup(gateway.shut_down)
        sensor = Client(gateway, account)
        self.assert_refused("bob")
        self.assertEqual(javascript(APP, self.node.url, bob), "not_private stale_key")
        self.assertEqual(sensor.post("bob", b"unreadable", status=409).json["code"], "not_private")

        self.assertEqual(self.read("bob"), [])
        self.send("alice", "bob", "from the command")
        self.assertEqual(javascript(APP, self.node.url, bob), "accepted")
        sensor.post("bob", b"from the gateway")
        self.assertEqual(self.read("bob"), ["from the command", "from an app", "from the gateway"])

    def test_the_refusal_outlasts_retention_and_the_restore_of_a_recent_backup(self) -> None:
        self.found("abc")
        self.send("bob", "alice", "--ttl", "20d", "expired")
        self.order("backup", self.here / "old")
        self.restore_on_day(40, "old")
        self.assertEqual(self.stored_inbox("alice"), ["gone"])
        self.assert_refused("bob")
        wait_for("the restore event", lambda: self.node.events("restore"))
        self.order("retention", "set", "--events", "1s", "--records", "1s")
        self.wait_for_pruning()
        self.order("backup", self.here / "recent")
        self.restore_on_day(41, "recent")
        wait_for("both restore events", lambda: len(self.node.events("restore")) == 2)
        self.assert_refused("bob")

    def test_a_recipient_who_cannot_have_deleted_the_key_is_not_refused(self) -> None:
        self.found("a")
        self.order("backup", self.here / "old")
        self.restore_on_day(36, "old")
        self.send("alice", "bob", "the key is too recent")
        wait_for("the restore event", lambda: self.node.events("restore"))
        self.run_on_day(50)
        self.send("alice", "bob", "nothing was rolled back since")
        self.order("backup", self.here / "recent")
        self.restore_on_day(56, "recent")
        self.send("alice", "bob", "the backup is too recent")
        self.assertEqual(
            self.read("bob"), ["the key is too recent", "nothing was rolled back since", "the backup is too recent"]
        )

    def test_a_key_that_a_rotation_has_replaced_is_kept_until_senders_take_it_for_stale(self) -> None:
        self.found("a")
        alice = ("--home", shutil.copytree(self.cluster.home, self.here / "unaware of the rotation"))
        self.order("backup", self.here / "old")
        self.talk("id", "rotate", "bob")
        self.run_on_day(20)
        self.read("bob")
        self.restore_on_day(20, "old")
        self.send("alice", "bob", *alice, "--privacy", "required", "for the earlier key")
        self.assertEqual(self.read("bob"), ["for the earlier key"])
        self.run_on_day(38)
        self.read("bob")
        self.assertEqual(self.stored_inbox("bob"), ["signet.private"])

    def test_a_repeated_announcement_does_not_hide_the_age_of_the_key(self) -> None:
        self.found("a")
        self.order("backup", self.here / "first")
        self.restore_on_day(20, "first")
        self.read("bob")
        self.order("backup", self.here / "old")
        self.restore_on_day(40, "old")
        self.assert_refused("bob")

    def add_idle_account(self) -> tuple[Gateway, Client]:
        self.found("a")
        gateway = Gateway(self.cluster, [self.node.url])
        self.addCleanup(gateway.shut_down)
        gateway.add_account("first", "--privacy", "off")  # the gateway stays logged in as this one
        return gateway, Client(gateway, gateway.add_account("idle"))

    def assert_idle_account_can_receive(self, gateway: Gateway, idle: Client) -> None:
        start = self.node.replica()["applied_index"] + 1
        gateway.start()

        def is_announcement(entry: dict[str, object]) -> bool:
            return entry.get("kind") == "reader_named" and idle.account.permalink in entry.values()

        wait_for(
            "an announcement", lambda: any(is_announcement(each.get("entry") or {}) for each in self.node.log(start))
        )
        self.send("alice", idle.account.permalink, "--privacy", "required", "readable")
        self.assertEqual(texts(idle.request("GET", "/v1/inbox?wait=30").json["messages"]), ["readable"])

    def test_a_gateway_replaces_the_stale_key_of_an_idle_account(self) -> None:
        gateway, idle = self.add_idle_account()
        self.order("backup", self.here / "old")
        self.restore_on_day(40, "old")
        self.assert_refused(idle.account.permalink)
        self.assert_idle_account_can_receive(gateway, idle)

    def test_a_gateway_publishes_the_rolled_back_rotation_of_an_idle_account(self) -> None:
        gateway, idle = self.add_idle_account()
        self.order("backup", self.here / "old")
        self.talk("id", "rotate", "idle", "--home", self.cluster.home / "gateway")
        self.restore_on_day(0, "old")
        self.assert_idle_account_can_receive(gateway, idle)

    def restore_gateway_without_its_newest_key(self, gateway: Gateway, idle: Client) -> None:
        (self.here / "words").touch(0o600)
        (self.here / "words").write_text("the passphrase of this test")
        gateway.command("gateway", "backup", "backup", "--passphrase-file", "words")
        self.run_on_day(31)
        self.talk("inbox", "--as", "idle", "--home", self.cluster.home / "gateway")
        self.send("alice", idle.account.permalink, "Alice learns the newest key")
        self.talk("inbox", "--as", "idle", "--home", self.cluster.home / "gateway")
        shutil.rmtree(self.cluster.home / "gateway")
        gateway.command("gateway", "restore", "backup", "--passphrase-file", "words")

    def test_a_restored_gateway_replaces_a_key_that_is_newer_than_its_backup(self) -> None:
        gateway, idle = self.add_idle_account()
        self.restore_gateway_without_its_newest_key(gateway, idle)
        self.assert_idle_account_can_receive(gateway, idle)

    def test_a_sender_stops_using_a_key_that_both_the_gateway_and_the_cluster_have_lost(self) -> None:
        gateway, idle = self.add_idle_account()
        self.order("backup", self.here / "old")
        self.restore_gateway_without_its_newest_key(gateway, idle)
        self.restore_on_day(31, "old")
        self.talk("id", "rotate", "alice")  # so that she resends nothing
        self.assert_idle_account_can_receive(gateway, idle)


if __name__ == "__main__":
    unittest.main()
