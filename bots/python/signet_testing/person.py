"""A user in the test environment."""
from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from signet_bot.protocol import Json, read_bytes, read_text, write_bytes

if TYPE_CHECKING:
    from .world import World


def value_of(message: Json) -> Any:
    """A text, or the JSON value of an object."""
    body = read_text(message)
    return body if message["type"] == "text" else json.loads(body)


def _encode(what: Any, type: str) -> Json:
    return {
        "type": type,
        **write_bytes(what if type == "text" or isinstance(what, bytes) else json.dumps(what), "text"),
    }


def _describe(messages: list[Json]) -> str:
    return next((f"the {each['type']} {read_text(each)!r}" for each in messages), "nothing")


class Person:
    def __init__(self, world: World, name: str, bot: str) -> None:
        self.name, self._world, self._bot = name, world, bot
        self.id: str = self._command("user")

    def sends(self, what: Any, type: str = "text") -> None:
        """A text, or with a `type` any JSON value. Bytes are sent unchanged."""
        self._command("send", **_encode(what, type))

    def sends_file(self, name: str, content: bytes) -> None:
        self._command("send_file", name=name, **write_bytes(content, "text"))

    def requests(self, actor: Any, what: Any, type: str = "text", headers: dict[str, str] | None = None) -> None:
        """Sends a request to "KIND/KEY", as a gateway does. Bytes are sent unchanged. `got` gives the response."""
        self._world.settle()
        self._command("request", **self._world._address(actor, self._bot), **_encode(what, type), headers=headers or {})

    def uses_callback(self, url: str, what: Any) -> None:
        """Posts a JSON value to a URL from `c.callback`."""
        self._command("use_callback", url=url, text=json.dumps(what))

    def query(self, name: str, actor: Any = None, text: str = "") -> Any:
        """Like World.query, as this person. Without an actor, it asks the person's own conversation."""
        return self._world._query(name, text, person=self.name, **self._world._address(actor or self, self._bot))

    def connects(self) -> None:
        """Notifies the bots that have a handler for "online" or "offline" and know the person. Devices are counted."""
        self._command("connect", devices=1)

    def disconnects(self) -> None:
        self._command("connect", devices=-1)

    def got_file(self) -> tuple[str, bytes]:
        """The name and the content."""
        message = self._take(None, "signet.file")
        return value_of(message)["name"], read_bytes(self._command("read_file", file=message.get("file", "")), "text")

    def got(self, expected: Any = None, type: str = "text") -> Any:
        """The next message, which must have this type, and must equal `expected` if that is given."""
        return value_of(self._take(expected, type))

    def got_nothing(self) -> None:
        if came := self._command("take", count=1, peek=True):
            raise AssertionError(f"{self.name} expects nothing more but received {_describe(came)}")

    def _take(self, expected: Any, type: str) -> Json:
        came = self._command("take", count=1)
        if came and came[0]["type"] == type and expected in (None, value_of(came[0])):
            return came[0]
        trouble = self._command("trouble")
        raise AssertionError(f"{self.name} expects the {type} {expected!r} but received {_describe(came)}{trouble}")

    def _command(self, command: str, /, **arguments: Any) -> Any:
        return self._world._command(command, **{"person": self.name, "bot": self._bot, **arguments})
