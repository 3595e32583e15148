"""A QoS 2 publish of a persistent session is sent once, wherever the gateway is killed. It needs failpoints."""

import signal
import unittest

from tests.system.gateway.gateway_fixture import Account
from tests.system.gateway.mqtt_device import PUBREC, V5, V311, Device, MqttTest


class ExactlyOnce(MqttTest):
    def resume(self, account: Account, version: int) -> Device:
        return self.connect(account, version, "meter", clean=False, props={"session_expiry": 3600})

    def test_a_publish_that_is_repeated_after_a_kill_is_sent_once(self) -> None:
        account = self.add_account()
        expected = []
        for version in (V311, V5):
            for failpoint in ("gateway_signed", "gateway_accepted", "gateway_recorded"):
                payload = f"{failpoint} {version}".encode()
                expected.append(payload)
                self.gateway.restart(SIGNET_FAILPOINTS=f"{failpoint}=kill@1")
                device = self.resume(account, version)
                device.start_publish("to/bob", payload, 2, packet_id=7)
                self.assertEqual(device.read_until_closed(), [], payload)
                self.assertEqual(self.gateway.process.wait(30), -signal.SIGKILL)
                self.gateway.start()
                device = self.resume(account, version)
                self.assertTrue(device.connack["session_present"])
                device.publish("to/bob", payload, 2, packet_id=7, dup=True)
        self.assertEqual(self.bodies_from(account), expected)

    def test_a_packet_id_is_remembered_across_kills_until_its_release(self) -> None:
        account = self.add_account()
        for dup in (False, True):
            device = self.resume(account, V311)
            device.start_publish("to/bob", b"tick", 2, packet_id=7, dup=dup)
            device.expect(PUBREC)
            self.gateway.restart()
        self.resume(account, V311).release(7)
        self.assertEqual(self.bodies_from(account), [b"tick"])
        self.gateway.restart()
        self.resume(account, V311).publish("to/bob", b"tick", 2, packet_id=7)
        self.assertEqual(self.bodies_from(account), [b"tick"])

    def test_a_session_that_a_clean_start_has_discarded_does_not_return_after_a_kill(self) -> None:
        account = self.add_account()
        for version in (V311, V5):
            device = self.resume(account, version)
            device.start_publish("to/bob", b"open", 2, packet_id=7)
            device.expect(PUBREC)
            self.connect(account, version, "meter")
            self.gateway.restart()
            device = self.resume(account, version)
            self.assertFalse(device.connack["session_present"])
            device.publish("to/bob", b"open", 2, packet_id=7)
        self.assertEqual(self.bodies_from(account), [b"open"] * 4)


if __name__ == "__main__":
    unittest.main()
