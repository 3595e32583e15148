"""Writes the gateway's part of a fixture: an account, its backup, and a store with a row in every table."""
import dataclasses

from installation import Installation, Json
from described_http import Client
from forensics import count_marks
from gateway_fixture import Gateway
from mqtt_device import PUBREC, Device
from processes import suspend, wait_for
from wills import leave_will

SESSION = {"client_id": "kept", "clean": False, "props": {"session_expiry": 86_400}}
REQUEST_WITH_KEY = ("POST", "/v1/messages/counter?wait=30", b"5", {"Idempotency-Key": "7"})


def write_gateway(node: Installation) -> Json:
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
        suspend(node.process)
        device.start_publish("to/frank", b"not confirmed")
        wait_for("the signed message in the store", lambda: count_marks(node.home / "gateway/store", b"not confirmed"))
        node.kill()
        gateway.stop()
        device.close()
    finally:
        gateway.shut_down()
    node.start()
    node.send("frank", "sensor", "--privacy", "off", "for the device")
    return dataclasses.asdict(account)
