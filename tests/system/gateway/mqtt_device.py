"""An MQTT client that sends only the packets that a test asks for, and a base class for the tests that use it."""

import itertools
import struct
from typing import Any

from tests.system.client.signet_client import mqtt
from tests.system.gateway.gateway_fixture import Account, GatewayTest, Json, body_of

V311, V5 = 4, 5
PUBREC, PUBREL, PUBCOMP = 5, 6, 7


class Device(mqtt.Connection):
    """`connack` is the answer to its CONNECT. `options` are those of mqtt.connect."""

    def __init__(self, port: int, account: Account, version: int = V5, client_id: str = "", **options: Any) -> None:
        super().__init__("127.0.0.1", port, version)
        self.deliveries: list[Json] = []
        self.packet_ids = itertools.count(1)
        self.send(mqtt.connect(version, client_id, username=account.name, password=account.password, **options))
        self.connack = self.receive()

    def _packet(self) -> Json | None:
        """Adds what a node never sends: the RETAIN flag, and the packets of QoS 2, which have the layout of PUBACK."""
        if not self.buffer:
            return None
        original, kind = self.buffer, self.buffer[0] >> 4
        if kind in (PUBREC, PUBREL, PUBCOMP):
            self.buffer = bytes([mqtt.PUBACK << 4]) + original[1:]
        if packet := super()._packet():
            return {**packet, "kind": kind, "retain": original[0] & 1 == 1}
        self.buffer = original
        return None

    def expect(self, kind: int) -> Json:
        """The next packet that is not a delivery, which must be of this kind."""
        while (packet := self.receive())["kind"] == mqtt.PUBLISH:
            self.deliveries.append(packet)
        if packet["kind"] != kind:
            raise AssertionError(f"expected a packet of type {kind}, and got {packet}")
        return packet

    def start_publish(self, topic: str, payload: bytes, qos: int = 1, packet_id: int = 0, **options: Any) -> None:
        self.send(mqtt.publish(self.version, topic, payload, qos, packet_id or next(self.packet_ids), **options))

    def release(self, packet_id: int) -> None:
        self.send(mqtt.packet(PUBREL, struct.pack(">H", packet_id), 2))
        self.expect(PUBCOMP)

    def answer(self, kind: int, packet_id: int) -> None:
        self.send(mqtt.packet(kind, struct.pack(">H", packet_id)))

    def publish(self, topic: str, payload: bytes, qos: int = 1, **options: Any) -> None:
        """Completes the exchange of this QoS, which must succeed."""
        self.start_publish(topic, payload, qos, **options)
        if qos == 0:
            return
        answer = self.expect(mqtt.PUBACK if qos == 1 else PUBREC)
        if answer["code"] != 0:
            raise AssertionError(f"the publish to {topic} was refused: {answer}")
        if qos == 2:
            self.release(answer["id"])

    def subscribe(self, *filters: str, qos: int = 1) -> list[int]:
        self.send(mqtt.subscribe(self.version, next(self.packet_ids), [(each, qos) for each in filters]))
        return self.expect(mqtt.SUBACK)["codes"]

    def take(self, count: int = 1, acknowledge: bool = True) -> list[Json]:
        """The next deliveries."""
        taken = []
        for _ in range(count):
            packet = self.deliveries.pop(0) if self.deliveries else self.receive()
            if packet["kind"] != mqtt.PUBLISH:
                raise AssertionError(f"expected a delivery, and got {packet}")
            if acknowledge and packet["qos"] == 1:
                self.send(mqtt.puback(packet["id"]))
            taken.append(packet)
        return taken

    def read(self, count: int = 1, acknowledge: bool = True) -> list[tuple[str, bytes]]:
        """The topics and payloads of the next deliveries."""
        return [(each["topic"], each["payload"]) for each in self.take(count, acknowledge)]

    def ping(self) -> None:
        self.send(mqtt.packet(mqtt.PINGREQ))
        self.expect(mqtt.PINGRESP)

    def read_until_closed(self) -> list[Json]:
        packets = []
        try:
            while True:
                packets.append(self.receive())
        except mqtt.Closed:
            return packets

    def disconnect(self) -> None:
        """Returns when the gateway has handled everything that was sent before."""
        self.send(mqtt.packet(mqtt.DISCONNECT))
        self.read_until_closed()
        self.close()


class MqttTest(GatewayTest):
    def try_connect(self, account: Account, version: int = V5, client_id: str = "", **options: Any) -> Device:
        device = Device(self.gateway.ports["mqtt"], account, version, client_id, **options)
        self.addCleanup(device.close)
        return device

    def connect(self, account: Account, version: int = V5, client_id: str = "", **options: Any) -> Device:
        device = self.try_connect(account, version, client_id, **options)
        self.assertEqual(device.connack["code"], 0, device.connack)
        return device

    def subscriber(self, account: Account, *filters: str, qos: int = 1, version: int = V5) -> Device:
        device = self.connect(account, version)
        self.assertEqual(device.subscribe(*filters, qos=qos), [qos] * len(filters))
        return device

    def messages_from(self, account: Account, count: int = 0) -> list[Json]:
        """The account's new messages in bob's inbox. `count` waits for messages that have no acknowledgement."""
        found = [each for each in self.gateway.inbox("bob", count) if each.get("author") == account.permalink]
        self.assertTrue(all(each["verified"] for each in found), found)
        return found

    def bodies_from(self, account: Account, count: int = 0) -> list[bytes]:
        return [body_of(each) for each in self.messages_from(account, count)]

    def typed_bodies_from(self, account: Account, count: int = 0) -> list[tuple[str, bytes]]:
        return [(each["type"], body_of(each)) for each in self.messages_from(account, count)]
