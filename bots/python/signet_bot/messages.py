"""The third layer of a context: messages to people, answers, objects, files and seals."""
from __future__ import annotations

import hashlib
import json
import os
from typing import Any, Iterable

from .errors import Error
from .outside import Outside
from .protocol import Json, as_text, write_bytes

UPLOAD_CHUNK_BYTES = 320 * 1024  # with base64 or escapes it fits one line


class Messages(Outside):
    def reply(self, text: str | bytes, **more: Any) -> None:
        """Writes to the user, or answers the call or query. `more`: type, content_type, thread, reply_to."""
        if "to" not in more and self._answer("answer", text, more.get("type", "text")):
            return
        if self.actor and not more.setdefault("to", self.user):
            if self.mail and not self.mail.get("personal", True):  # its person was erased
                return
            raise Error("no person is behind this turn of an actor")
        if more.get("to", self.user) == self.user:
            if self.message and "message" not in self.request:  # after a wait, the node no longer knows the message
                more = {"reply_to": self.message["link"], "thread": self.message.get("thread", ""), **more}
            elif self.actor:
                more = {**self._origin(), **more}
        self._sent.append({**more, **write_bytes(text, "text")})

    def reply_object(self, type: str, value: Any, **more: Any) -> None:
        text = json.dumps(value, separators=(",", ":"), ensure_ascii=False)
        self.reply(text, type=type, content_type="application/json", **more)

    def send(self, to: str, text: str | bytes, **more: Any) -> None:
        self.reply(text, to=to, **more)

    def send_to_many(self, people: Iterable[str], what: Any, type: str = "text") -> None:
        """One message, stored once, into the inboxes of all: a text, or with a `type` any JSON value."""
        if type == "text":
            body = write_bytes(what, "text")
        else:
            body = {"text": json.dumps(what), "content_type": "application/json"}
        if audience := sorted(people):
            self._sent.append({"audience": audience, "type": type, **body})

    def _origin(self) -> Json:
        """The field reply_to, with the link of the person's message that has caused this work, if there is one."""
        link = self.message["link"] if self.message else (self.mail or {}).get("reply_to")
        return {"reply_to": link} if link else {}

    def _answer(self, kind: str, text: str | bytes, type: str = "text") -> bool:
        if not self.mail or self.mail["kind"] != "call":
            return False
        if self._answered:
            raise Error("a call has one answer; to write to the person, use c.send(c.user, …)")
        self._answered = self.request
        caller = {name: self.mail[name] for name in ("bot", "actor", "call", "about", "personal") if name in self.mail}
        self._mail.append({**caller, "kind": kind, "type": type, **write_bytes(text, "text")})
        return True

    def object(self, permalink: str | None = None) -> Any:
        """The message as JSON. A message that is not JSON is refused.

        With a permalink: the latest version of that object which the bot has, as {"object", "number", "link", "type",
        "text"}. The number is 0 if there is none.
        """
        if permalink:
            if (raw := self._kept(url := "signet:object/" + permalink)) is None:
                self._ask_node(http={"name": url, "key": "", "url": url})
            number, link, (kind, _, body) = int.from_bytes(raw[:4], "big"), raw[4:36].hex(), raw[36:].partition(b"\0")
            return {"object": permalink, "number": number, "link": link, "type": kind.decode(), "text": as_text(body)}
        try:
            return json.loads(self.body)
        except ValueError:
            self.refuse(f"What you have sent as {(self.message or self.mail)['type']} cannot be read.")

    def send_version(self, to: str, after: Json, text: str | bytes, **more: Any) -> Json:
        """Sends the version that follows `after`. Several people may receive the same one."""
        source = repr((self.request["seed"], after["object"], after["link"], text))
        link = hashlib.blake2b(source.encode(), digest_size=32).hexdigest()
        version = {"object": after["object"], "number": after["number"] + 1, "link": link, "previous": after["link"]}
        self.send(to, text, version=version, **more)
        return version

    def file_name(self) -> str:
        """The name that the author gave to the file of this message. It is not a path. A message without a file is refused."""
        metadata = self.object() if "file" in (self.message or {}) else None
        if not isinstance(metadata, dict) or not isinstance(metadata.get("name"), str) or "key" in metadata:
            self.refuse("Send a file, and not a private one.")
        return metadata["name"]

    def file(self) -> str:
        """A path at which the file can be read. Open it at once."""
        self.file_name()
        if not os.path.exists(path := self._file_path(self.message["file"])):
            self._ask_node(http={"name": "", "key": "", "url": "signet:file/" + self.message["file"]})
        return path

    def reply_file(self, name: str, content: str | bytes, media_type: str = "application/octet-stream") -> None:
        """Sends a file to the user. The node stores it first."""
        content = content.encode() if isinstance(content, str) else content
        digest = hashlib.blake2b(content, digest_size=32).hexdigest()
        if (stored := self._kept(url := "signet:file/" + digest)) is None:
            at = os.path.getsize(path) if os.path.exists(path := self._file_path(digest + ".made")) else 0
            end = at + UPLOAD_CHUNK_BYTES
            how = {"name": url, "method": "POST"} if end >= len(content) else {"name": "", "method": "PUT"}
            chunk = write_bytes(content[at:end], "text")
            self._ask_node(http={**how, "key": "", "url": url, "headers": {"at": str(at)}, **chunk})
        metadata = {**json.loads(stored), "name": name}
        file = metadata.pop("file")
        self.send(self.user, json.dumps(metadata), type="signet.file", content_type=media_type, file=file)

    def _file_path(self, name: str) -> str:
        if "signet:files" not in self._now.get("config", {}):
            raise Error("there are no files here: all nodes must run a release that has them")
        return os.path.join(self._now["config"]["signet:files"], name)

    def seal(self, link: str) -> None:
        """Asks the cluster to sign that it has accepted the incoming message. The handler of "sealed" receives the seal once."""
        if not self.message or link != self.message["link"]:
            raise Error("only the message that came can be sealed by its link; for one that is sent, see seal_sent()")
        self._ask_for_seal(0)

    def seal_sent(self) -> None:
        """The same for the message that was sent last."""
        if not self._sent:
            raise Error("a seal for the message sent last, and none was sent")
        self._ask_for_seal(len(self._sent))

    def _ask_for_seal(self, number: int) -> None:
        if number not in self._seals:
            self._seals.append(number)
