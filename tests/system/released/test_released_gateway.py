"""The store, the account and the backup of each release's gateway open."""
import contextlib
import shutil
import unittest
from collections.abc import Iterator

from tests.system.gateway.described_http import Client, texts
from tests.system.gateway.gateway_fixture import Account, Gateway
from tests.system.gateway.mqtt_device import Device
from tests.system.released.installation import Installation, Release, releases
from tests.system.released.write_gateway import REQUEST_WITH_KEY, SESSION


@contextlib.contextmanager
def running_gateway(node: Installation) -> Iterator[Gateway]:
    node.start()
    gateway = Gateway(node, [node.url])
    gateway.start()
    try:
        yield gateway
    finally:
        gateway.shut_down()


def account_of(release: Release) -> Account:
    return Account(**release.record["gateway_account"])


class ReleasedGateway(unittest.TestCase):
    def test_the_store_continues(self) -> None:
        for release in releases(from_level=3):
            with self.subTest(release.name), Installation().unpack(release) as node:
                node.set_clock(release.record["time_s"])  # sessions and idempotency keys expire
                with running_gateway(node) as gateway:
                    self.repeat_requests(gateway, account_of(release))
                    self.assertEqual(node.inbox("frank", 4), ["not released", "not confirmed", "new", "delayed will"])
                    if release.level >= 4:
                        self.check_urls(node, gateway, release)
                        self.assertEqual(gateway.command("gateway", "refused", "sensor")[0]["text"], "set aside")
                        self.assertIn(release.record["gateway_key"], str(node.order("member", "gateways")))

    def check_urls(self, node: Installation, gateway: Gateway, release: Release) -> None:
        node.order("bot", "config", "counter", "phase=after")
        Client(gateway).request("POST", release.record["callback"], b'"approved"')
        self.assertEqual(node.next_message("carol"), "before approved")
        Client(gateway).request("POST", release.record["hook"], node.permalink("carol").encode(), status=None)
        self.assertEqual(node.next_message("carol"), "hooked")

    def repeat_requests(self, gateway: Gateway, account: Account) -> None:
        repeat = Client(gateway, account).request(*REQUEST_WITH_KEY)
        self.assertEqual((repeat.headers["Idempotent-Replayed"], repeat.json["reply"]["text"]), ("true", "1 5"))
        with contextlib.closing(Device(gateway.ports["mqtt"], account, **SESSION)) as device:
            self.assertEqual(device.read(), [("from/frank", b"for the device")])
            device.publish("to/frank", b"not released", qos=2, packet_id=100, dup=True)
            device.subscribe("status")
            self.assertEqual(device.read(), [("status", b"retained")])
            device.publish("to/frank", b"new")
        Device(gateway.ports["mqtt"], account, client_id="away").close()  # ends the session that has a will

    def test_the_backup_restores_the_account(self) -> None:
        for release in releases(from_level=3):
            with self.subTest(release.name), Installation().unpack(release) as node:
                shutil.rmtree(node.home / "gateway")
                node.signet("gateway", "restore", "gateway-backup", "--passphrase-file", "words")
                with running_gateway(node) as gateway:
                    client = Client(gateway, account_of(release))
                    inbox = client.request("GET", "/v1/inbox?wait=30").json["messages"]
                    # Those acknowledgements were only in the gateway's store.
                    self.assertEqual([each for each in texts(inbox) if each != "acknowledged"], ["for the device"])
                    client.request("POST", "/v1/messages/frank", b"new")
                    self.assertEqual(node.inbox("frank", 2), ["not released", "new"])


if __name__ == "__main__":
    unittest.main()
