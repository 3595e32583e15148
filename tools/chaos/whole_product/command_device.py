"""A device behind the gateway that polls only when an operation tells it to, and gets one command."""
import time

from .environment import Environment
from .gateway_clients import HttpClient
from .model import Finding
from .people import Json, Person

GATEWAY_DELAY_S = 10  # for how long a gateway may hand out a deleted message


class CommandDevice:
    """Its account is already connected to a node when the command is sent."""

    def __init__(self, env: Environment, author: Person) -> None:
        self.env, self.author = env, author
        account = env.state["gateway"].add_account(f"device{len(env.model.messages)}")
        self.client = HttpClient(env, account)
        self.read()
        self.command = env.until("a command is sent", lambda: author.send(account.permalink, "command", privacy="off"))

    def read(self) -> list[Json]:
        return self.env.until("the device reads its inbox", lambda: self.client.request("GET", "/v1/inbox"))["messages"]

    def check_unsent_command_is_withheld(self) -> None:
        self.env.until("the command is unsent", lambda: self.author.unsend(self.command))
        time.sleep(GATEWAY_DELAY_S + 1)
        if any("unreadable" not in each for each in self.read()):
            raise Finding("deleted-returns", "the gateway has handed out a command that was unsent")

    def check_acknowledged_command_cannot_be_unsent(self, message: Json) -> None:
        path = f"/v1/inbox/{message['id']}"
        self.env.until("the device acknowledges", lambda: self.client.request("DELETE", path) is not None)
        self.env.until("the unsend is refused as too late", self.is_unsend_too_late)

    def is_unsend_too_late(self) -> bool:
        """An unsend also fails while a node is still starting, which shows nothing."""
        if self.author.unsend(self.command):
            raise Finding("acknowledgement-lost", "a command was unsent after the device had acknowledged it")
        return "acknowledged" in self.author.last_error
