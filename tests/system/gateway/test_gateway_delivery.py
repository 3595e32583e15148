"""How an account's inbox reaches MQTT subscribers, and when a message counts as acknowledged."""

import json
import shutil
import time
import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import Account
from tests.system.gateway.mqtt_device import V5, V311, Device, MqttTest, mqtt
from tests.system.support.processes import wait_for
from tests.system.support.scale import scaled


class Delivery(MqttTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Sends the messages of the expiry test, so that the node deletes them while the other tests run."""
        super().setUpClass()
        cls.ordinary = cls.gateway.add_account("ordinary", "--allow", "bob", "--ignore", "state")
        cls.watching = cls.gateway.add_account("watching")
        writer = Device(cls.gateway.ports["mqtt"], cls.ordinary)
        writer.publish("state", b"stale", retain=True, props={"message_expiry": 1})
        for account in (cls.ordinary, cls.watching):
            cls.gateway.send(account.name, "stale", "--ttl", "1s")
        writer.publish("to/bob", b"expires last", props={"message_expiry": 1})
        writer.disconnect()

    def send_lines(self, account: Account, *texts: str) -> None:
        self.gateway.send(account.name, "--lines", input="".join(text + "\n" for text in texts))

    def stop_and_start(self) -> None:
        """Unlike SIGKILL, an orderly stop saves every acknowledgement."""
        self.assertEqual(self.gateway.stop(), 0)
        self.gateway.start()

    def assert_unacknowledged(self, account: Account, payloads: list[bytes]) -> None:
        """A new subscriber gets exactly these before a later message. They are acknowledged afterwards."""
        self.gateway.send(account.name, "end")
        reader = self.subscriber(account, "from/#")
        self.assertEqual([payload for _, payload in reader.read(len(payloads) + 1)], [*payloads, b"end"])
        reader.disconnect()

    def test_payloads_arrive_unchanged_and_in_order(self) -> None:
        sender = self.add_account(allow="*")
        account = self.add_account()
        payloads = [b"", bytes(range(256)), "21 °C\n".encode(), b"\xff" * 192_000, *(b"%d" % n for n in range(300))]
        writer = self.connect(sender)
        for payload in payloads:
            writer.start_publish(f"to/{account.name}", payload)
        for version in (V311, V5):
            reader = self.connect(account, version)
            self.assertEqual(reader.subscribe("from/+", qos=1), [1])
            count = 4 if version == V311 else len(payloads)
            got = reader.read(count, acknowledge=version == V5)
            self.assertEqual(got, [(f"from/{sender.name}", each) for each in payloads[:count]])
            reader.disconnect()

    def test_mqtt_5_gets_the_id_and_the_content_type(self) -> None:
        account = self.add_account()
        [sent] = self.gateway.send(account.name, "{}", "--type", "order", "--content-type", "application/json")
        [got] = self.subscriber(account, "from/bob/order").take()
        self.assertEqual(got["props"], {"content_type": "application/json", "user": [("signet-id", sent["link"])]})

    def test_mqtt_5_gets_the_remaining_lifetime(self) -> None:
        account = self.add_account()
        self.gateway.send(account.name, "on", "--ttl", "1h")
        [got] = self.subscriber(account, "from/#").take()
        self.assertIn(got["props"]["message_expiry"], range(1, 3601))

    def test_a_message_that_expires_while_it_waits_for_a_slow_client_is_not_delivered(self) -> None:
        account = self.add_account()
        reader = self.connect(account, props={"receive_maximum": 1})
        reader.subscribe("from/#")
        self.gateway.send(account.name, "first")
        [first] = reader.take(acknowledge=False)
        self.gateway.send(account.name, "stale", "--ttl", "1s")
        expiry = time.time() + 1
        self.gateway.send(account.name, "fresh")
        wait_for("the expiry", lambda: time.time() > expiry)
        reader.send(mqtt.puback(first["id"]))
        self.assertEqual(reader.read(), [("from/bob", b"fresh")])

    def test_only_a_puback_acknowledges(self) -> None:
        account = self.add_account()
        self.send_lines(account, "one", "two", "three")
        reader = self.subscriber(account, "from/#", version=V311)
        reader.send(mqtt.puback(reader.take(3, acknowledge=False)[1]["id"]))
        reader.disconnect()
        reader = self.subscriber(account, "from/#")
        self.assertEqual(reader.read(2, acknowledge=False), [("from/bob", b"one"), ("from/bob", b"three")])
        reader.close()
        self.stop_and_start()
        self.assert_unacknowledged(account, [b"one", b"three"])
        self.stop_and_start()
        self.assert_unacknowledged(account, [])

    def test_a_kill_loses_no_unacknowledged_message(self) -> None:
        account = self.add_account()
        self.send_lines(account, "one", "two")
        self.subscriber(account, "from/#").take(2, acknowledge=False)
        self.gateway.restart()
        self.assert_unacknowledged(account, [b"one", b"two"])

    def test_qos_0_is_at_most_once_even_across_a_kill(self) -> None:
        account = self.add_account()
        self.gateway.send(account.name, "once")
        reader = self.subscriber(account, "from/#", qos=0)
        self.assertEqual([(each["qos"], each["payload"]) for each in reader.take()], [(0, b"once")])
        self.gateway.restart()
        self.assert_unacknowledged(account, [])

    def test_each_durable_reader_has_its_own_position(self) -> None:
        account = self.add_account()
        polling = Client(self.gateway, account)

        def resume(name: str) -> Device:
            device = self.connect(account, V311, name, clean=False)
            device.subscribe("$share/workers/from/#" if name == "worker" else "from/#")
            return device

        self.assertEqual(polling.inbox(), [])
        for name in "first", "second", "worker":
            resume(name).disconnect()
        self.send_lines(account, "one", "two")
        for name in "first", "second", "worker":
            device = resume(name)
            self.assertEqual(device.read(2), [("from/bob", b"one"), ("from/bob", b"two")], name)
            device.disconnect()
            self.stop_and_start()
        first, second = polling.inbox()
        polling.acknowledge(first, second)
        self.gateway.send(account.name, "for nobody")
        polling.request("DELETE", f"/v1/inbox/{polling.wait_for_inbox(1)[0]['id']}?all=true", status=204)
        self.gateway.send(account.name, "three")
        self.assertEqual(resume("first").read(), [("from/bob", b"three")])

    def test_a_message_that_matches_no_filter_neither_blocks_nor_is_lost(self) -> None:
        account = self.add_account()
        self.gateway.send(account.name, "unmatched", "--type", "other")
        # More than a node sends without an acknowledgement.
        self.gateway.send(account.name, "matched", "--count", 1500)
        reader = self.subscriber(account, "from/bob")
        self.assertEqual(reader.read(1500), [("from/bob", b"matched")] * 1500)
        reader.disconnect()
        self.stop_and_start()
        self.assert_unacknowledged(account, [b"unmatched"])

    def test_ignored_incoming_topics_are_acknowledged_and_counted(self) -> None:
        account = self.add_account("--ignore", "from/bob/noise/#", "--ignore", "#")
        before = self.gateway.metrics()["messages_ignored_total"]
        self.gateway.send(account.name, "discarded", "--type", "noise/loud")
        self.gateway.send(account.name, "kept")
        self.assert_unacknowledged(account, [b"kept"])
        self.assertEqual(self.gateway.metrics()["messages_ignored_total"] - before, 1)
        self.gateway.command("gateway", "set", account.name, "--clear", "ignore")
        self.assert_unacknowledged(account, [])

    def test_a_message_without_its_key_is_ignored_only_if_its_type_cannot_matter(self) -> None:
        self.gateway.shut_down()
        kept = {
            ("--ignore", "from/#", "--receive", "bob=cmnd/#"): 1,
            ("--ignore", "from/bob"): 1,
            ("--ignore", "from/bob/#"): 0,
        }
        accounts = [self.add_account(*options) for options in kept]
        for account in accounts:
            self.gateway.send(account.name, "ON", "--type", "cmnd/power")
            shutil.rmtree(next(self.node.directory.glob(f"**/gateway/identities/{account.name}/reading")))
        self.gateway.start()
        self.assertEqual([len(Client(self.gateway, each).inbox()) for each in accounts], list(kept.values()))

    def test_a_message_above_max_delivery_is_skipped_reported_and_kept(self) -> None:
        account = self.add_account("--max-delivery", 256)
        before = self.gateway.metrics()["deliveries_too_large_total"]
        self.send_lines(account, "x" * 256, "small")
        reader = self.subscriber(account, "from/#", qos=0, version=V311)
        self.assertEqual(reader.read(), [("from/bob", b"small")])
        reader.disconnect()
        self.assertEqual(self.gateway.metrics()["deliveries_too_large_total"] - before, 1)
        self.gateway.wait_for_log("delivery_too_large", account.name, "packet_bytes_max=256")
        self.gateway.command("gateway", "set", account.name, "--clear", "max-delivery")
        self.assert_unacknowledged(account, [b"x" * 256])

    def test_mappings_apply_only_to_their_sender_and_filter(self) -> None:
        other = self.add_account(allow="*")
        account = self.add_account("--receive", "bob=valve/set", "--receive", "bob=lamp/+/set")
        reader = self.subscriber(account, "#")
        for kind, topic in (("text", "valve/set"), ("lamp/2/set", "lamp/2/set"), ("door/set", "from/bob/door/set")):
            self.gateway.send(account.name, "on", "--type", kind)
            self.assertEqual(reader.read(), [(topic, b"on")])
        self.connect(other).publish(f"to/{account.name}/lamp/2/set", b"on")
        self.assertEqual(reader.read(), [(f"from/{other.name}/lamp/2/set", b"on")])

    def test_a_type_stays_text_in_topics_and_in_the_log(self) -> None:
        account = self.add_account("--receive", "bob=lamp/#", "--max-delivery", 512)
        reader = self.subscriber(account, "#")
        topics = {
            "lamp/+/#": "from/bob/lamp/%2b/%23",
            "100%2b": "from/bob/100%252b",
            "lamp/a\nforged\x1b[2J": "from/bob/lamp/a%0aforged%1b[2J",
            "from/alice": "from/bob/from/alice",
        }
        for kind, topic in topics.items():
            self.gateway.send(account.name, "x", "--type", kind)
            self.assertEqual(reader.read(), [(topic, b"x")])
        kind = 'x" forged="yes \u2028{}'
        self.gateway.send(account.name, "x" * 512, "--type", kind)
        line = self.gateway.wait_for_log("delivery_too_large", account.name)
        self.assertIn(f"topic={json.dumps('from/bob/' + kind)} ", line)

    def test_neither_unwanted_messages_nor_an_absent_reader_stop_the_others(self) -> None:
        limit, count = scaled(small=(1_024, 3_500), full=(40_000, 68_000))
        self.addCleanup(self.gateway.restart)
        self.gateway.restart(**scaled(small={"SIGNET_TEST_UNSETTLED_MAX": str(limit)}, full={}))
        account = self.add_account()
        self.gateway.add_person("mallory")
        absent = self.connect(account, V311, "absent", clean=False)
        absent.subscribe("from/bob/backlog")
        absent.disconnect()
        self.gateway.send(account.name, "x", "--count", count, "--privacy", "off", author="mallory")
        self.gateway.send(account.name, "x", "--count", count, "--privacy", "off", "--type", "backlog")
        self.gateway.send(account.name, "wanted")
        reader = self.connect(account, keep_alive=0)
        reader.subscribe("from/bob")
        self.assertEqual(reader.receive(400)["payload"], b"wanted")
        self.assertLess(self.gateway.metrics()["messages_unacknowledged"], 2 * limit)
        self.assertGreater(self.gateway.metrics()["messages_unwanted_total"], 0)
        self.gateway.wait_for_log("reader_behind", account.name, "session absent")
        returned = self.connect(account, V311, "absent", clean=False, keep_alive=0)
        returned.deliveries.append(returned.receive(200))
        self.assertEqual(returned.read(count), [("from/bob/backlog", b"x")] * count)

    def test_the_contents_of_an_expired_message_are_not_delivered(self) -> None:
        read_last = ("inbox", "--as", "bob", "--from", 1, "--limit", 1, "--wait", 30)  # no other test writes to bob
        wait_for("the expiry", lambda: self.gateway.talk(*read_last)[0].get("gone"))
        before = self.gateway.metrics()["messages_unreadable_total"]
        self.gateway.send(self.ordinary.name, "fresh")
        self.assertEqual(self.subscriber(self.ordinary, "state", "from/#").read(), [("from/bob", b"fresh")])
        self.assertEqual(self.gateway.metrics()["messages_unreadable_total"] - before, 1)
        self.gateway.wait_for_log("message_unreadable", self.ordinary.name, "gone")
        [(topic, payload)] = self.subscriber(self.watching, "#").read()
        self.assertEqual((topic, json.loads(payload)["unreadable"]), ("signet/gateway/unreadable", "gone"))


if __name__ == "__main__":
    unittest.main()
