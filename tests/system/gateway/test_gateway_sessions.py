"""The gateway as an MQTT broker: logins, client ids, wills, retained messages and wildcards, each within an account."""

import dataclasses
import unittest

from tests.system.gateway.mqtt_device import V5, V311, MqttTest, mqtt
from tests.system.support.wills import leave_will

NOT_AUTHORIZED, TAKEN_OVER = 0x87, 0x8E
PERSISTENT = {"clean": False, "props": {"session_expiry": 3600}}


class Sessions(MqttTest):
    def test_empty_client_ids_do_not_collide(self) -> None:
        account = self.add_account()
        devices = [self.connect(account, version) for version in (V311, V311, V5, V5)]
        for device in devices:
            device.ping()
        self.assertEqual(len({each.connack["props"]["assigned_client_id"] for each in devices[2:]}), 2)

    def test_a_will_is_sent_unless_the_client_disconnects_normally(self) -> None:
        account = self.add_account()
        for version in (V311, V5):
            self.connect(account, version, will={"topic": "to/bob", "payload": "not sent"}).disconnect()
            self.connect(account, version, will={"topic": "to/bob/status", "payload": "lost", "qos": 1}).close()
        self.assertEqual(self.typed_bodies_from(account, 2), [("status", b"lost")] * 2)

    def test_a_will_that_could_not_be_sent_refuses_the_connection(self) -> None:
        account = self.add_account()
        for version in (V311, V5):
            for topic in ("to/stranger", "unknown"):
                device = self.try_connect(account, version, will={"topic": topic, "payload": "lost"})
                self.assertNotEqual(device.connack["code"], 0)
        self.gateway.wait_for_log("will_refused", account.name, 'topic="to/stranger"')

    def test_a_takeover_ends_the_earlier_connection_and_sends_its_will(self) -> None:
        account = self.add_account()
        first = self.connect(account, V5, "meter", will={"topic": "to/bob", "payload": "replaced"})
        second = self.connect(account, V5, "meter")
        self.assertEqual([each["code"] for each in first.read_until_closed()], [TAKEN_OVER])
        second.publish("to/bob", b"here")
        self.assertEqual(self.bodies_from(account), [b"replaced", b"here"])

    def test_a_delayed_will_waits_for_its_delay_or_the_end_of_the_session(self) -> None:
        account = self.add_account()
        for client_id, will_delay_s in (("returns", 3600), ("starts clean", 3600), ("stays away", 1)):
            leave_will(self.gateway.ports["mqtt"], account, client_id, "to/bob", client_id, will_delay_s)
        self.assertEqual(self.bodies_from(account, 1), [b"stays away"])
        resumed = self.connect(account, V5, "returns", **PERSISTENT)
        self.assertTrue(resumed.connack["session_present"])
        resumed.disconnect()
        self.connect(account, V5, "returns")
        self.connect(account, V5, "starts clean").publish("to/bob", b"end")
        self.assertEqual(self.bodies_from(account), [b"starts clean", b"end"])

    def test_wildcards_select_the_topics_of_the_account(self) -> None:
        account = self.add_account("--ignore", "#")
        topics = ["a", "a/b", "a/b/c", "a//c", "b/b"]
        expected = {
            "#": topics,
            "a/#": ["a", "a/b", "a/b/c", "a//c"],
            "+/b": ["a/b", "b/b"],
            "a/+/c": ["a/b/c", "a//c"],
        }
        readers = {each: self.subscriber(account, each, "end") for each in expected}
        writer = self.connect(account)
        for topic in [*topics, "end"]:
            writer.publish(topic, b"x")
        for each, matching in expected.items():
            self.assertEqual([topic for topic, _ in readers[each].read(len(matching) + 1)], [*matching, "end"], each)

    def test_retained_messages_and_sessions_survive_a_kill(self) -> None:
        account = self.add_account("--ignore", "state/#")
        device = self.connect(account, V311, "meter", clean=False)
        device.subscribe("state/end")
        for topic, payload in [("a", b"old"), ("a", b"\xff\0"), ("b", b"deleted"), ("b", b"")]:
            device.publish(f"state/{topic}", payload, retain=True)
        device.publish("to/bob", b"sent and retained", retain=True)
        for is_restarted in (False, True):
            if is_restarted:
                self.gateway.restart()
            reader = self.subscriber(account, "#")
            reader.publish("state/end", b"live")
            self.assertEqual(
                [(each["topic"], each["payload"], each["retain"]) for each in reader.take(3)],
                [("state/a", b"\xff\0", True), ("to/bob", b"sent and retained", True), ("state/end", b"live", False)],
            )
        resumed = self.connect(account, V311, "meter", clean=False)
        self.assertTrue(resumed.connack["session_present"])
        reader.publish("state/end", b"still subscribed")
        self.assertEqual(resumed.read(3), [("state/end", each) for each in (b"live", b"live", b"still subscribed")])
        self.assertEqual(self.bodies_from(account), [b"sent and retained"])

    def test_accounts_share_no_topics_client_ids_or_inbox(self) -> None:
        own, other = self.add_account("--ignore", "#"), self.add_account("--ignore", "#")
        first = self.connect(own, V5, "same id", **PERSISTENT)
        first.subscribe("from/#")
        first.publish("state", b"retained", retain=True)
        second = self.connect(other, V5, "same id", **PERSISTENT)
        self.assertFalse(second.connack["session_present"])
        second.subscribe("#")
        first.publish("state", b"live")
        first.publish("to/bob", b"sent")
        self.gateway.send(own.name, "for the first")
        self.assertEqual(first.read(), [("from/bob", b"for the first")])
        self.gateway.send(other.name, "for the second")
        self.assertEqual(second.read(), [("from/bob", b"for the second")])
        self.assertEqual(self.bodies_from(own), [b"sent"])
        borrowed = dataclasses.replace(own, password=other.password)
        self.assertNotEqual(self.try_connect(borrowed).connack["code"], 0)

    def test_failed_logins_are_limited_and_logged_without_secrets(self) -> None:
        account, other = self.add_account(), self.add_account()
        wrong = dataclasses.replace(account, password="a-wrong-password")
        before = self.gateway.metrics()["login_failures_total"]
        self.assertIn(self.try_connect(wrong, V311).connack["code"], (4, 5))
        for _ in range(9):
            self.assertIn("password", self.try_connect(wrong).connack["props"]["reason"])
        limited = self.try_connect(account).connack
        self.assertNotEqual(limited["code"], 0)
        self.assertIn("wait for a minute", limited["props"]["reason"])
        self.connect(other)
        swapped = dataclasses.replace(account, name=account.password, password=account.name)
        self.assertNotEqual(self.try_connect(swapped).connack["code"], 0)
        self.assertEqual(self.gateway.metrics()["login_failures_total"] - before, 12)
        self.gateway.wait_for_log("login_failed", "from=127.0.0.1", account.name, "wrong_password")
        self.gateway.wait_for_log("login_rate_limited", "from=127.0.0.1", account.name)
        self.gateway.wait_for_log("login_failed", "unknown_account")
        self.assertNotRegex(self.gateway.words(), f"{account.password}|{wrong.password}")

    def test_accounts_change_without_a_restart(self) -> None:
        account = self.add_account(allow=None)
        device = self.connect(account)
        device.start_publish("to/bob", b"not yet allowed")
        self.assertEqual(device.expect(mqtt.PUBACK)["code"], NOT_AUTHORIZED)
        self.gateway.command("gateway", "set", account.name, "--allow", "bob")
        self.connect(account).publish("to/bob", b"allowed")

        [changed] = self.gateway.command("gateway", "password", account.name)
        self.assertEqual([each["code"] for each in device.read_until_closed()], [NOT_AUTHORIZED])
        self.assertNotEqual(self.try_connect(account).connack["code"], 0)
        account.password = changed["password"]
        device = self.connect(account)
        device.publish("to/bob", b"with the new password")

        self.gateway.command("gateway", "remove", account.name)
        self.assertNotEqual(self.try_connect(account).connack["code"], 0)
        self.assertEqual([each["kind"] for each in device.read_until_closed()], [mqtt.DISCONNECT])
        self.assertEqual(self.bodies_from(account), [b"allowed", b"with the new password"])


if __name__ == "__main__":
    unittest.main()
