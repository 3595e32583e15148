"""An approval that starts over HTTP before each operation, and gets its decision through a callback afterwards."""
import itertools
import urllib.error

from tests.system.support.desk import PROGRAM

from .environment import Environment
from .gateway_clients import TEMPORARY_STATUSES, HttpClient, open_directly
from .model import Finding


class Approvals:
    def __init__(self, env: Environment, client: HttpClient) -> None:
        self.env, self.client, self.numbers = env, client, itertools.count(1)
        self.bot = self.env.command("bot", "deploy", PROGRAM)["identity"]
        account = self.client.account
        base = f"http://127.0.0.1:{account.http_port}/callbacks/{account.name}/{self.bot}"
        self.env.command("bot", "config", "desk", f"callback_url={base}")
        self.start()

    def start(self) -> None:
        self.key = f"k{next(self.numbers)}"

        def ask() -> None:
            path = f"/v1/actors/{self.bot}/job/{self.key}?wait=10"
            answer = self.client.request("POST", path, "callback 86400000", self.key) or {}
            if "reply" not in answer:
                raise Finding("request-unanswered", f"job/{self.key} has not replied")
            self.url = answer["reply"]["text"]

        self.env.eventually(ask, 90)

    def use_callback(self) -> int | None:
        try:
            with open_directly(self.url, b'"approved"', 40) as response:
                return response.status
        except urllib.error.HTTPError as refusal:
            return None if refusal.code in TEMPORARY_STATUSES else refusal.code
        except OSError:
            return None

    def check_decided(self) -> None:
        if (state := self.client.request("GET", f"/v1/queries/{self.bot}/job/{self.key}/state")) != "approved":
            raise Finding("callback-lost", f"job/{self.key} has the state {state}")

    def decide_and_start_next(self) -> None:
        for node in self.env.cluster.nodes:
            shown = self.env.command("invocation", "show", "desk", f"job/{self.key}", node=node)
            if (shown["state"], shown["waits_for"]) != ("waiting", ["signal Decide"]):
                raise Finding("invocation-differs", f"{node.name} shows {shown}")
        self.env.until("the callback is used up", lambda: self.use_callback() == 410)
        self.env.eventually(self.check_decided, 60)
        self.start()
