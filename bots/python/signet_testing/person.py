"""A user in the test environment."""
from __future__ import annotations

import hashlib
import json
from typing import TYPE_CHECKING, Any

from signet_bot.protocol import NO_DEADLINE, as_text, read_bytes, write_bytes

from .client_requests import CLIENT_CALL, take_callback
from .records import Conversation, Json, id_of

if TYPE_CHECKING:
    from .world import World


def value_of(message: Json) -> Any:
    """A text, or the JSON value of an object."""
    body = as_text(read_bytes(message, "text"))
    return body if message.get("type", "text") == "text" else json.loads(body)


class Person:
    def __init__(self, world: World, name: str, bot: str) -> None:
        self.name, self.id, self._world, self._bot = name, id_of("person " + name), world, bot
        self._inbox = world._inboxes[self.id, bot]

    def sends(self, what: Any, type: str = "text") -> None:
        """A text, or with a `type` any JSON value."""
        self._world._deliver(self._bot, self.id, {"type": type, "text": what if type == "text" else json.dumps(what)})

    def sends_file(self, name: str, content: bytes) -> None:
        file, metadata = hashlib.sha256(content).hexdigest(), {"name": name, "size": len(content)}
        self._world._file(file).write_bytes(content)
        self._world._deliver(self._bot, self.id, {"type": "signet.file", "file": file, "text": json.dumps(metadata)})

    def requests(self, actor: Any, what: Any, type: str = "text", headers: dict[str, str] | None = None) -> None:
        """Sends a request to "KIND/KEY", as a gateway does. Bytes are sent unchanged. `got` gives the response."""
        where = self._world._find(actor, self._bot)
        self._check_access(where, type, is_type=True)
        headers = {**(headers or {}), "signet-received-ms": str(self._world.now_ms)}
        call = {"kind": "call", "call": CLIENT_CALL + next(self._world._count), "deadline_ms": NO_DEADLINE}
        self._post(where, what, type, **call, headers={name.lower(): text for name, text in headers.items()})

    def uses_callback(self, url: str, what: Any) -> None:
        """Posts a JSON value to a URL from `c.callback`."""
        self._world.settle()
        where, type = take_callback(self._world._conversations.values(), url, self._world.now_ms)
        self._post(where, what, type)
        assert where.suspended
        where.waiting[-1].callback_of = where.suspended.started_by

    def _check_access(self, where: Conversation, name: str, is_type: bool = False) -> None:
        """A name in open_to_clients stands for the person who has that name in the test."""
        manifest, kind = self._world._bots[where.bot].describe(), where.name.partition("/")[0]
        entry = f"{kind}/{name}"
        if is_type and entry in manifest.get("queries", ()):
            raise AssertionError(f'"{name}" is a query, so open_to_clients does not open a type of that name')
        named = manifest.get("open_to_named_clients", {}).get(entry, ())
        if entry not in manifest.get("open_to_clients", ()) and self.name not in named:
            raise AssertionError(f'the kind "{kind}" does not open "{name}" to {self.name} in open_to_clients')

    def _post(self, to: Conversation, what: Any, type: str, **fields: Any) -> None:
        body = what if type == "text" or isinstance(what, bytes) else json.dumps(what)
        mail = {"actor": to.name, "about": self.id, "type": type, **write_bytes(body, "text"), **fields}
        self._world._post(self._world._at(to.bot, "user/" + self.id), mail)

    def query(self, name: str, actor: Any = None, text: str = "") -> Any:
        """Like World.query, as this person. Without an actor, it asks the person's own conversation."""
        where = self._world._find(actor or self, self._bot)
        if where.name != "user/" + self.id:
            self._check_access(where, name)
        return self._world._ask(where, name, text, self.id)

    def connects(self) -> None:
        """Notifies the bots that have a handler for "online" or "offline" and know the person. Devices are counted."""
        self._world._connect(self.id, 1)

    def disconnects(self) -> None:
        self._world._connect(self.id, -1)

    def got_file(self) -> tuple[str, bytes]:
        """The name and the content."""
        metadata = self.got(type="signet.file")
        return metadata["name"], self._world._file(metadata["root"] + ".made").read_bytes()

    def got(self, expected: Any = None, type: str = "text") -> Any:
        """The next message, which must have this type, and must equal `expected` if that is given."""
        self._world.settle()
        came = self._inbox.popleft() if self._inbox else None
        if came is not None and came.get("type", "text") == type and expected in (None, value := value_of(came)):
            return value
        troubles = "".join(
            f"; {each['actor']} has failed: {each['error']}\n{each['trace']}" for each in self._world.dead_letters()
        )
        for where in self._world._conversations.values():
            troubles += "".join(f"; in {where.name}, {step.error}" for _, step in where.failing_steps()[:1])
        raise AssertionError(f"{self.name} expects the {type} {expected!r} but received {came or 'nothing'}{troubles}")

    def got_nothing(self) -> None:
        self._world.settle()
        if self._inbox:
            raise AssertionError(f"{self.name} expects nothing more but received {self._inbox[0]}")
