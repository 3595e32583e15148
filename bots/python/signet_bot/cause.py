"""The event that has started an invocation, and whom it concerns."""
from __future__ import annotations

import json
from typing import Any

from .errors import Refused
from .protocol import Json, read_bytes, read_text, write_bytes


class Cause:
    def __init__(self, request: Json) -> None:
        self.message: Any = request.get("message")
        self.timer: Any = request.get("timer")
        self.mail: Any = request.get("mail")
        self.sealed: Any = request.get("sealed")
        self.actor: Any = request.get("actor")
        self.user: Any = (self.mail or {}).get("about") if self.actor or "query" in request else request["user"]
        self.is_call = bool(self.mail) and self.mail["kind"] == "call"
        self.is_routed = (self.mail or {}).get("headers", {}).get("signet-hook") == "route"
        self.body_file: str = (self.mail or {}).get("headers", {}).get("signet-body-file", "")

    def take_message(self, request: Json) -> None:
        """The answer of the person replaces the cause."""
        self.message, self.timer, self.sealed = request["message"], None, None

    def take_body(self, content: bytes) -> None:
        """The contents of the body's file replace the body of the mail."""
        rest = {name: value for name, value in self.mail.items() if name not in ("text", "base64")}
        self.mail, self.body_file = {**rest, **write_bytes(content, "text")}, ""

    def body(self) -> bytes:
        return read_bytes(self.message or self.timer or self.mail or {}, "text")

    def text(self) -> str:
        text = read_text(self.message or self.timer or self.mail or {})
        if not isinstance(text, str):
            raise Refused("What you have sent is no text.")
        return text

    def object(self) -> Any:
        try:
            return json.loads(self.body())
        except ValueError:
            raise Refused(f"What you have sent as {(self.message or self.mail)['type']} cannot be read.") from None

    def origin(self) -> Json:
        """The field reply_to, with the link of the person's message that has caused this work, if there is one."""
        link = self.message["link"] if self.message else (self.mail or {}).get("reply_to")
        return {"reply_to": link} if link else {}
