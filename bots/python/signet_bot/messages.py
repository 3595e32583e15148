"""Builds the messages that a handler sends to people, and its mail to actors."""
from __future__ import annotations

import re
from typing import Any, Iterable

from .errors import Error
from .execution import Execution
from .json_text import compact_json, dump_json
from .keys import encode_key
from .protocol import Json, write_bytes
from .values import check_value


def reply(execution: Execution, text: str | bytes, fields: Json) -> None:
    """Without the field "to", it answers the call or query, or else writes to the user."""
    if "to" not in fields and execution.answer("answer", text, fields.get("type", "text")):
        return
    cause, turn = execution.cause, execution.turn
    if cause.actor:
        fields = {"to": cause.user, **fields}
        if not fields["to"]:
            if cause.mail and not cause.mail.get("personal", True):  # its person was erased
                return
            raise Error("no person is behind this turn of an actor, so c.reply has no recipient; use c.send")
    if fields.get("to", cause.user) == cause.user:
        if cause.message and "message" not in turn.request:  # after a wait, the node no longer knows the message
            fields = {"reply_to": cause.message["link"], "thread": cause.message.get("thread", ""), **fields}
        elif cause.actor:
            fields = {**cause.origin(), **fields}
    turn.outputs.send({**fields, **write_bytes(text, "text")})


def reply_object(execution: Execution, type: str, value: Any, fields: Json) -> None:
    reply(execution, compact_json(value), dict(type=type, content_type="application/json", **fields))


def send_to_many(execution: Execution, people: Iterable[str], what: Any, type: str) -> None:
    if type == "text":
        body = write_bytes(what, "text")
    else:
        body = {"text": dump_json(what), "content_type": "application/json"}
    if audience := sorted(people):
        execution.turn.outputs.send({"audience": audience, "type": type, **body})


def publish(execution: Execution, topic: str, body: str | bytes, fields: Json) -> None:
    if not topic or topic.startswith("$") or "+" in topic or "#" in topic or not topic.isprintable():
        raise Error("c.publish needs a topic without +, # and control characters that does not begin with $")
    if len(topic.encode()) > 4096 or topic.count("/") >= 200:
        raise Error("c.publish needs a topic of at most 4,096 bytes and 200 levels")
    if not isinstance(body, (str, bytes)):
        raise Error("c.publish takes a text or bytes; for JSON, use json.dumps")
    head = dump_json({"topic": topic, **fields}).encode() + b"\n"
    content = write_bytes(head + (body.encode() if isinstance(body, str) else body), "text")
    account = execution.read_setting("topics", "")
    if not re.fullmatch("[0-9a-f]{64}", account):
        raise Error(
            "c.publish needs the permalink of a gateway account, which signet gateway list shows: "
            f"signet bot config {execution.declared.bot_name} topics=PERMALINK"
        )
    execution.turn.outputs.send({"to": account, "type": "signet.publish", **content})


def mail_address(execution: Execution, kind: str, key: Any) -> Json:
    bot, _, kind = kind.rpartition("/")
    return {"bot": "" if bot == execution.declared.bot_name else bot, "actor": f"{kind}/{encode_key(key, True)}"}


def mail_content(execution: Execution, what: Any, type: str, personal: bool, about: str | None = None) -> Json:
    if type != "text":
        check_value(what, "a tell or a call", False)
        what = dump_json(what)
    cause = execution.cause
    person = about if about and cause.actor else cause.user
    origin = {"personal": False} if not personal else cause.origin() if person == cause.user else {}
    return {"about": person or "", "type": type, **write_bytes(what, "text"), **origin}
