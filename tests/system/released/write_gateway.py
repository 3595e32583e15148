"""Writes the gateway's part of a fixture: an account, its backup, and a store with a row in every table."""
import contextlib
import dataclasses
import time

from tests.system.client.signet_client import mqtt
from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import Account, Gateway
from tests.system.gateway.mqtt_device import PUBREC, V311, Device
from tests.system.released.installation import Installation, Json
from tests.system.support.forensics import count_marks
from tests.system.support.processes import suspend, wait_for
from tests.system.support.talking import lines
from tests.system.support.wills import leave_will

SESSION = {"client_id": "kept", "clean": False, "props": {"session_expiry": 86_400}}
REQUEST_WITH_KEY = ("POST", "/v1/messages/counter?wait=30", b"5", {"Idempotency-Key": "7"})


def set_publish_aside(gateway: Gateway, account: Account) -> None:
    for attempt in range(3):
        with contextlib.closing(Device(gateway.ports["mqtt"], account, V311, "meter", clean=False)) as device:
            device.send(mqtt.publish(V311, "unmapped", b"set aside", 1, 1, attempt > 0))
            device.read_until_closed() if attempt < 2 else device.expect(mqtt.PUBACK)


def acknowledge_without_node(node: Installation, device: Device) -> None:
    """Suspends the node. The gateway then waits for it with one acknowledgement, and the others stay in its store."""
    for _ in range(3):
        node.send("frank", "sensor", "--privacy", "off", "acknowledged")
    delivered = device.take(3, acknowledge=False)
    suspend(node.process)
    for each in delivered:
        device.send(mqtt.puback(each["id"]))
        time.sleep(1)


def write_gateway_access(node: Installation) -> Json:
    """Returns the gateway's authorised key, and the path of a hook."""
    key = node.signet("gateway", "key").stdout.strip()
    node.order("member", "add-gateway", key)
    node.signet("gateway", "set", "sensor", "--callbacks")
    (hook,) = lines(node.signet("gateway", "hook", "sensor", "events", "--to", "counter/events/all", "--json"))
    return {"gateway_key": key, "hook": hook["path"]}


def write_gateway(node: Installation, level: int) -> Json:
    """Returns the account."""
    node.add_person("frank")
    gateway = Gateway(node, [node.url])
    options = ("--allow", "frank", "--allow", "counter", "--ignore", "status", "--privacy", "off")
    account = gateway.add_account("sensor", *options)
    gateway.start()
    try:
        Client(gateway, account).request(*REQUEST_WITH_KEY)
        leave_will(gateway.ports["mqtt"], account, "away", "to/frank", "delayed will", 86_400)
        device = Device(gateway.ports["mqtt"], account, **SESSION)
        device.publish("status", b"retained", retain=True)
        device.subscribe("from/#")
        device.start_publish("to/frank", b"not released", qos=2, packet_id=100)
        device.expect(PUBREC)
        node.signet("gateway", "backup", "gateway-backup", "--passphrase-file", "words")
        if level >= 4:
            device.start_publish("status", b"retained", qos=2, packet_id=101, retain=True)
            device.expect(PUBREC)
            set_publish_aside(gateway, account)
            acknowledge_without_node(node, device)
        suspend(node.process)
        device.start_publish("to/frank", b"not confirmed")
        wait_for("the signed message in the store", lambda: count_marks(node.home / "gateway/store", b"not confirmed"))
        gateway.kill()
        node.kill()
        device.close()
    finally:
        gateway.shut_down()
    node.start()
    node.send("frank", "sensor", "--privacy", "off", "for the device")
    return dataclasses.asdict(account)
