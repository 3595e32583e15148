"""What a turn sends and writes, apart from its state."""
from __future__ import annotations

from typing import Any

from . import limits
from .errors import Error
from .json_text import compact_json, parse_json
from .protocol import Json, content_size, is_callback_timer, text_size


def check_mail(mail: Json) -> int:
    """Checks the limits of a single mail, and returns the bytes that it adds to its turn."""
    key_size, size = text_size(mail["actor"]), content_size(mail)
    limits.KEY_BYTES.check(key_size)
    limits.MAIL_BYTES.check(size)
    if "type" in mail:
        if not (isinstance(mail["type"], str) and mail["type"]):
            raise Error('the type of a tell, a call or an answer is a name, as in type="Order"')
        limits.TYPE_BYTES.check(text_size(mail["type"]))
    return key_size + size


class Outputs:
    """Others read its lists, and only its methods change them. Invariant: they are within the limits of a turn."""

    def __init__(self, cancellations: list[Json]) -> None:
        #: Of the calls that the last wait has left unfinished.
        self.cancellations = cancellations
        self.messages: list[Json] = []
        self.timers: list[Json] = []
        self.seals: list[int] = []
        self.mail: list[Json] = []
        self.rows: dict[str, Json] = {}
        #: Grows with each change.
        self.revision = 0
        self._message_bytes = self._audience = 0
        self._mail_and_row_bytes = sum(map(check_mail, cancellations)) if cancellations else 0
        self._row_sizes: dict[str, int] = {}

    def send(self, message: Json) -> None:
        size, audience = content_size(message), len(message.get("audience", ()))
        limits.MESSAGES.check(len(self.messages) + 1)
        limits.MESSAGE_BYTES.check(size)
        limits.ALL_MESSAGE_BYTES.check(self._message_bytes + size)
        if audience:
            limits.AUDIENCE.check(self._audience + audience)
        for name in "type", "content_type":
            if isinstance(message.get(name), str):
                limits.TYPE_BYTES.check(text_size(message[name]))
        self._message_bytes += size
        self._audience += audience
        self.messages.append(message)
        self.revision += 1

    def change_timer(self, timer: Json) -> None:
        name = timer["name"]
        if not (isinstance(name, str) and name):
            raise Error("the name of a timer is a text that is not empty")
        limits.TIMERS.check(len(self.timers) + 1)
        limits.TIMER_PAYLOAD_BYTES.check(content_size(timer))
        if not is_callback_timer(name):
            limits.TIMER_NAME_BYTES.check(text_size(name))
        self.timers.append(timer)
        self.revision += 1

    def ask_for_seal(self, number: int) -> None:
        assert number <= len(self.messages)
        if number not in self.seals:
            self.seals.append(number)
            self.revision += 1

    def can_post(self, count: int) -> bool:
        return len(self.cancellations) + len(self.mail) + count <= limits.MAIL.most

    def post(self, mail: list[Json], position: int | None = None) -> None:
        """Adds all of it or nothing, by default at the end."""
        size = self._mail_and_row_bytes + sum(map(check_mail, mail))
        limits.MAIL.check(len(self.cancellations) + len(self.mail) + len(mail))
        limits.MAIL_AND_ROW_BYTES.check(size)
        self._mail_and_row_bytes = size
        if position is None:
            self.mail += mail
        else:
            self.mail[position:position] = mail
        self.revision += 1

    def change_row(self, key: str, value: Any, about: str | None) -> None:
        """It keeps a copy of the value. None deletes the row."""
        text = compact_json(value)
        key_size, value_size = text_size(key), 0 if value is None else text_size(text)
        row_size = limits.ROW_OVERHEAD_BYTES + key_size + value_size
        size = self._mail_and_row_bytes - self._row_sizes.get(key, 0) + row_size
        limits.KEY_BYTES.check(key_size)
        limits.ROW_BYTES.check(value_size)
        limits.MAIL_AND_ROW_BYTES.check(size)
        if key not in self.rows:
            limits.ROWS.check(len(self.rows) + 1)
        self._mail_and_row_bytes, self._row_sizes[key] = size, row_size
        self.rows[key] = {"key": key, "value": parse_json(text)}
        if about:
            self.rows[key]["about"] = about
        self.revision += 1

    def fields(self) -> Json:
        """Its part of a result."""
        fields: Json = {}
        if self.messages:
            fields["send"] = self.messages
        if self.timers:
            fields["timers"] = self.timers
        if self.seals:
            fields["seal"] = self.seals
        if self.cancellations or self.mail:
            fields["mail"] = self.cancellations + self.mail
        if self.rows:
            fields["rows"] = list(self.rows.values())
        return fields
