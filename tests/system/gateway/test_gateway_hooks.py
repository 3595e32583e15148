"""What providers send to hooks: large bodies, parameters, and verification by GET."""

import hashlib
import json
import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import GatewayTest
from tests.system.gateway.mqtt_device import Device
from tests.system.support.processes import wait_for

PROGRAM = """
import hashlib, signet_bot
bot = signet_bot.Bot("events")
provider = bot.actor_kind("provider", open_to_clients=["text", "seen"])

@provider.on("text")
async def take(c):
    if challenge := c.parameter("hub.challenge") or c.parameter("validationToken"):
        return c.reply(c.header("signet-method") + challenge)
    c.reply("")
    digest = hashlib.sha256(c.body).hexdigest()
    length = await c.run("measure", lambda key: len(c.object()))
    c.state = [*(c.state or []), [digest, length]]

provider.on_query("seen")(lambda c: c.reply_object("Seen", c.state or []))
bot.run()
"""


class Hooks(GatewayTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        program = cls.node.directory / "events.py"
        program.write_text(PROGRAM)
        cls.gateway.command("bot", "deploy", program, "--data", cls.node.data)

    def setUp(self):
        self.owner, self.provider = Client(self.gateway, self.add_account(allow="events")), Client(self.gateway)
        self.path = self.save_hook()["path"]

    def save_hook(self, *options):
        name = self.owner.account.name
        return self.gateway.command("gateway", "hook", name, "all", "--to", f"events/provider/{name}", *options)[0]

    def verify(self, method, query):
        def ask():
            response = self.provider.request(method, self.path + query, status=None)
            return response.status == 200 and response.body.decode()

        return wait_for("an answer within the time of a hook", ask)

    def test_a_body_of_any_size_reaches_the_handler_whole(self):
        bodies = [json.dumps("é" * (size // 6)).encode() for size in (65_400, 65_600, 457_000, 3 << 20)]
        for each in bodies:
            self.assertIn(self.provider.request("POST", self.path, each, status=None).status, (200, 202))
        query = f"/v1/queries/events/provider/{self.owner.account.name}/seen"
        wait_for("all events", lambda: len(self.owner.request("GET", query).json) == len(bodies))
        expected = [[hashlib.sha256(each).hexdigest(), len(json.loads(each))] for each in bodies]
        self.assertEqual(self.owner.request("GET", query).json, expected)
        refusal = self.provider.request("POST", self.path, b"", {"Content-Length": str(26 << 20)}, 413)
        self.assertIn("25 MiB", refusal.json["detail"])

    def test_a_route_to_a_closed_type_is_refused_and_not_lost(self):
        routes = "--route", "good/+=events/provider/{2}", "--route", "bad/+=events/provider/{2}:Typo"
        device = Device(self.gateway.ports["mqtt"], self.add_account(*routes, allow="events"))
        self.addCleanup(device.close)
        self.assertRaisesRegex(AssertionError, "correct --route", device.publish, "bad/x", b"[1]")
        device.publish("good/x", b"[1, 2]")
        wait_for("the event", lambda: self.owner.request("GET", "/v1/queries/events/provider/x/seen").json)

    def test_providers_verify_it_with_a_parameter_and_with_get_if_that_is_enabled(self):
        self.assertEqual(self.verify("POST", "?id=1&id=%&validationToken=a%3A+b%0A%C3%A9"), "a: b\né")
        self.assertIn("--get", self.provider.request("GET", self.path, status=405).json["detail"])
        self.save_hook("--get")
        self.assertEqual(self.verify("GET", "?hub.mode=subscribe&hub.challenge=1158201444"), "GET1158201444")


if __name__ == "__main__":
    unittest.main()
