"""Scripted connect sequences of common firmware stay connected and deliver in both directions.

The scripts imitate the topics, flags and order of each program's packets. The programs themselves do not run here.
"""

import unittest

from tests.system.gateway.gateway_fixture import Account
from tests.system.gateway.mqtt_device import V311, Device, MqttTest


class Firmware(MqttTest):
    def setUp(self) -> None:
        self.refused_before = self.gateway.metrics()["messages_refused_total"]

    def assert_still_connected(self, device: Device) -> None:
        device.ping()
        self.assertEqual(self.gateway.metrics()["messages_refused_total"], self.refused_before)

    def start_tasmota(self, account: Account) -> Device:
        will = {"topic": "tele/plug/LWT", "payload": "Offline", "qos": 1, "retain": True}
        device = self.connect(account, V311, "DVES_1A2B3C", keep_alive=30, will=will)
        device.publish("tele/plug/LWT", b"Online", 0, retain=True)
        device.publish("cmnd/plug/POWER", b"", 0)
        for topic in ("plug", "tasmotas", "DVES_1A2B3C_fb"):
            self.assertEqual(device.subscribe(f"cmnd/{topic}/#", qos=0), [0])
        for name in ("INFO1", "INFO2", "INFO3", "STATE"):
            device.publish(f"tele/plug/{name}", b"{}", 0)
        for name in ("config", "sensors"):
            device.publish(f"tasmota/discovery/A4CF121A2B3C/{name}", b'{"ver":1}', 0, retain=True)
        return device

    def test_the_events_of_tasmota_reach_any_mapping(self) -> None:
        account = self.add_account("--preset", "tasmota", "--send", "#=bob")
        device = self.start_tasmota(account)
        events = [("tele/plug/RESULT", b"door"), ("stat/plug/RESULT", b"button"), ("stat/plug/POWER", b"ON")]
        for topic, payload in events:
            device.publish(topic, payload)
        self.assertEqual(self.typed_bodies_from(account), events)

    def test_tasmota(self) -> None:
        account = self.add_account(
            *("--preset", "tasmota", "--send", "tele/plug/SENSOR=bob", "--send", "stat/plug/POWER=bob"),
            *("--receive", "bob=cmnd/plug/#"),
        )
        self.assertRegex(account.password, "^[A-Za-z0-9]{16,19}$", "some firmware truncates longer passwords")
        device = self.start_tasmota(account)
        device.publish("tele/plug/SENSOR", b'{"ENERGY":{"Power":12}}', 0)
        self.gateway.send(account.name, "x" * 1200, "--type", "cmnd/plug/Backlog")  # above its receive buffer
        self.gateway.send(account.name, "TOGGLE", "--type", "cmnd/plug/POWER")
        self.assertEqual(device.read(), [("cmnd/plug/POWER", b"TOGGLE")])
        device.publish("stat/plug/STATUS", b'{"Status":{"Power":1}}', 0)
        device.publish("stat/plug/RESULT", b'{"POWER":"ON"}', 0)
        device.publish("stat/plug/POWER", b"ON", 0)
        self.assertEqual(
            self.typed_bodies_from(account, 2),
            [("tele/plug/SENSOR", b'{"ENERGY":{"Power":12}}'), ("stat/plug/POWER", b"ON")],
        )
        self.assert_still_connected(device)

        # After a power cut, the old connection is still open, and the old command must not run again.
        device = self.start_tasmota(account)
        self.gateway.send(account.name, "OFF", "--type", "cmnd/plug/POWER")
        self.assertEqual(device.read(), [("cmnd/plug/POWER", b"OFF")])
        self.assertEqual(self.subscriber(account, "tele/+/LWT").read(), [("tele/plug/LWT", b"Online")])
        self.assert_still_connected(device)

    def test_esphome(self) -> None:
        account = self.add_account(
            *("--preset", "esphome", "--send", "porch/+/+/state=bob", "--send", "porch/status=bob"),
            *("--receive", "bob=porch/switch/relay/command"),
        )
        will = {"topic": "porch/status", "payload": "offline", "retain": True}
        device = self.connect(account, V311, "porch-a4cf121a2b3c", keep_alive=15, clean=False, will=will)
        for topic in ("esphome/discover", "esphome/ping/porch", "porch/switch/relay/command"):
            self.assertEqual(device.subscribe(topic, qos=0), [0])
        device.publish("esphome/discover/porch", b'{"name":"porch"}', 0, retain=True)
        device.publish("porch/status", b"online", 0, retain=True)
        device.publish("porch/debug", b"\x1b[0;32m[I][mqtt]: connected\x1b[0m", 0, retain=True)
        for component in ("sensor/porch/temperature", "switch/porch/relay"):
            device.publish(f"homeassistant/{component}/config", b'{"avty_t":"porch/status"}', 0, retain=True)
        device.publish("porch/sensor/temperature/state", b"21.5", 0, retain=True)
        self.gateway.send(account.name, "ON")
        self.assertEqual(device.read(), [("porch/switch/relay/command", b"ON")])
        device.publish("porch/switch/relay/state", b"ON", 0, retain=True)
        self.assert_still_connected(device)
        device.close()
        self.assertEqual(
            self.typed_bodies_from(account, 4),
            [
                ("porch/status", b"online"),
                ("porch/sensor/temperature/state", b"21.5"),
                ("porch/switch/relay/state", b"ON"),
                ("porch/status", b"offline"),
            ],
        )
        discovered = self.subscriber(account, "homeassistant/+/+/+/config").take(2)
        self.assertEqual([each["retain"] for each in discovered], [True, True])

    def test_zigbee2mqtt(self) -> None:
        account = self.add_account(
            "--preset", "zigbee2mqtt", "--send", "zigbee2mqtt/+=bob", "--receive", "bob=zigbee2mqtt/+/set"
        )
        will = {"topic": "zigbee2mqtt/bridge/state", "payload": '{"state":"offline"}', "qos": 1, "retain": True}
        device = self.connect(account, V311, "mqttjs_1a2b3c4d", will=will)
        device.publish("zigbee2mqtt/bridge/state", b'{"state":"online"}', 1, retain=True)
        self.assertEqual(device.subscribe("zigbee2mqtt/#", qos=0), [0])
        self.assertEqual(device.read(), [("zigbee2mqtt/bridge/state", b'{"state":"online"}')])
        # It expects its own retained messages back. The list of devices can be larger than any Signet message.
        for name, payload in (("info", b'{"version":"2"}'), ("devices", b"[%b]" % (b" " * 400_000)), ("groups", b"[]")):
            device.publish(f"zigbee2mqtt/bridge/{name}", payload, 0, retain=True)
            self.assertEqual(device.read(), [(f"zigbee2mqtt/bridge/{name}", payload)])
        device.publish("homeassistant/light/0x00124b0001/light/config", b"{}", 1, retain=True)
        self.gateway.send(account.name, '{"state":"ON"}', "--type", "zigbee2mqtt/lamp/set")
        self.assertEqual(device.read(), [("zigbee2mqtt/lamp/set", b'{"state":"ON"}')])
        device.publish("zigbee2mqtt/lamp/availability", b'{"state":"online"}', 1, retain=True)
        device.publish("zigbee2mqtt/bridge/logging", b'{"level":"info"}', 0)
        device.publish("zigbee2mqtt/lamp", b'{"state":"ON","linkquality":80}', 0)
        self.assertEqual(self.typed_bodies_from(account, 1), [("zigbee2mqtt/lamp", b'{"state":"ON","linkquality":80}')])
        self.assert_still_connected(device)


if __name__ == "__main__":
    unittest.main()
