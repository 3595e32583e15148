"""The rules for hooks, publishes, callbacks, progress and prints, which need a real node and a gateway."""
import json

from tests.system.bots.conformance.scenario import SAY, SEND, Scenario

from tests.system.gateway.described_http import Client, EventStream, texts
from tests.system.gateway.gateway_fixture import Gateway
from tests.system.gateway.mqtt_device import Device


class ClientRules(Scenario):
    def test_a_hook_passes_a_header_a_callback_resumes_and_a_step_sends_progress(self):
        gateway = Gateway(self.env.node, [self.env.node.url])
        self.addCleanup(gateway.shut_down)
        client = Client(gateway, gateway.add_account("web", "--allow", "conformer", "--callbacks"))
        self.env.order("bot", "config", "conformer", "callback_url=/callbacks/web/conformer")
        (hook,) = gateway.command(
            "gateway", "hook", "web", "in", "--to", f"conformer/box/{self.a}", "--header", "X-Sig"
        )
        gateway.start()
        script = [
            ["say", "taken"],
            ["header", "x-SIG"],
            SEND,
            ["header", "Authorization"],
            SEND,
            ["callback", "text"],
            SEND,
        ]
        script += [["one", [["signal", "text"]]], SEND, ["one", [["run", "work", ["progress", "ü\n"]]]]]
        taken = client.request("POST", hook["path"], json.dumps(script).encode(), {"X-Sig": "v1=a"}, None)
        self.assertIn((taken.status, taken.body), ((200, b"taken"), (202, b"")))

        def read_results():
            found = [each for each in texts(client.inbox()) if each != "taken"]
            return len(found) == 3 and found

        *headers, callback = self.until("three messages", read_results)
        self.assertEqual(headers, ["v1=a", ""])
        with EventStream(client) as stream:
            stream.take(3)
            client.request("POST", callback, b"17")
            lines = iter(stream.answer.readline, b"")
            self.assertIn(b"event: progress\n", lines)
            self.assertEqual(json.loads(next(lines).removeprefix(b"data: "))["text"], "ü\n")
        self.assertIn("17", texts(client.inbox()))

    def test_a_request_with_the_same_key_creates_the_same_callbacks(self):
        def request_urls(key):
            script = [["one", [["run", "work", ["progress", "-"]]]], *[["callback", "text"], SEND] * 2]
            text = json.dumps({"actor": f"box/{self.a}", "type": "text", "key": key}) + "\n" + json.dumps(script)
            self.env.send("alice", text, "signet.request", cargo={"contentType": "application/vnd.signet.request"})
            return [self.next_message() for _ in range(2)]

        self.env.order("bot", "config", "conformer", "callback_url=/callbacks")
        first, again, other = (request_urls(key * 32) for key in "aab")
        self.assertEqual(first, again)
        self.assertEqual(len({*first, *other}), 4)

    def test_a_hook_with_a_large_body_publishes_its_parameter(self):
        gateway = Gateway(self.env.node, [self.env.node.url])
        self.addCleanup(gateway.shut_down)
        account = gateway.add_account("news", "--allow", "conformer", "--publisher", "conformer", "--ignore", "news/#")
        self.env.order("bot", "config", "conformer", f"topics={account.permalink}")
        (hook,) = gateway.command("gateway", "hook", "news", "in", "--to", f"conformer/box/{self.a}")
        gateway.start()
        script = json.dumps([["publish_parameter", "a b"]]).encode() + b" " * 100_000
        for is_retained in False, True:
            device = Device(gateway.ports["mqtt"], account)
            self.addCleanup(device.close)
            device.subscribe("news/#")
            if not is_retained:
                Client(gateway).request("POST", hook["path"] + "?a=1&a+b=%C3%BC%0A+%26", script, status=None)
            packet = device.deliveries.pop() if device.deliveries else device.receive(60)
            self.assertEqual(
                (packet["topic"], packet["payload"].decode(), packet["retain"]), ("news/a b", "ü\n &", is_retained)
            )

    def test_a_routed_publish_stops_a_kind_that_pauses_unless_it_has_no_handler(self):
        gateway = Gateway(self.env.node, [self.env.node.url])
        self.addCleanup(gateway.shut_down)
        routes = "--route", f"known=conformer/door/{self.a}", "--route", f"unknown=conformer/door/{self.a}:Unknown"
        account = gateway.add_account("lock", "--allow", "conformer", *routes)
        gateway.start()
        device, client = Device(gateway.ports["mqtt"], account), Client(gateway, account)
        self.addCleanup(device.close)
        device.publish("unknown", b"1")
        for script in [["only", "1", ["fail", "bug"]], ["send", "first"]], [["send", "second"]]:
            device.publish("known", json.dumps(script).encode())
        letter = self.letter("bug")
        self.env.drop(self.letter("no handler for Unknown"))
        self.env.deploy("2")
        self.env.retry(letter)
        self.until("both messages", lambda: {"first", "second"} <= set(texts(client.inbox())))
        self.assertEqual([each for each in texts(client.inbox()) if each in ("first", "second")], ["first", "second"])

    def test_a_print_names_its_actor_and_appears_once(self):
        waits = (
            ["effect", "e"],
            ["call", self.b, []],
            ["one", [["run", "work", ["step_key"]]]],
            ["one", [["sleep", 1]]],
            SAY,
        )
        self.says(
            ["call", self.a, [step for at, wait in enumerate(waits) for step in (["log", f"{self.c} {at}"], wait)]]
        )
        printed = [line.partition("[")[2] for line in self.log_with(f"{self.c} 4").splitlines() if self.c in line]
        after_step = f"box/{self.a}] {self.c} 3"
        if printed.count(after_step) == 2:  # the turn after a step runs again if its result is late
            printed.remove(after_step)
        self.assertEqual(printed, [f"box/{self.a}] {self.c} {at}" for at in range(5)])
