"""Files and versioned objects, which a turn gets from the node on request."""
from __future__ import annotations

import hashlib
import json
import os
import pathlib

from .cause import Cause
from .errors import Error, Refused
from .execution import Execution
from .messages import reply
from .protocol import Json, as_text, write_bytes

FILE_URL, OBJECT_URL = "signet:file/", "signet:object/"
UPLOAD_CHUNK_BYTES = 320 * 1024  # with base64 or escapes it fits one line


def read_object(execution: Execution, permalink: str) -> Json:
    url = OBJECT_URL + permalink
    if (raw := execution.journal.find(url).answer()) is None:
        execution.turn.ask_node(http={"name": url, "key": "", "url": url})
    number, link = int.from_bytes(raw[:4], "big"), raw[4:36].hex()
    type, _, body = raw[36:].partition(b"\0")
    return {"object": permalink, "number": number, "link": link, "type": type.decode(), "text": as_text(body)}


def next_version(execution: Execution, after: Json, text: str | bytes) -> Json:
    source = repr((execution.turn.request["seed"], after["object"], after["link"], text))
    link = hashlib.blake2b(source.encode(), digest_size=32).hexdigest()
    return {"object": after["object"], "number": after["number"] + 1, "link": link, "previous": after["link"]}


def file_name(execution: Execution) -> str:
    cause = execution.cause
    metadata = cause.object() if "file" in (cause.message or {}) else None
    if not isinstance(metadata, dict) or not isinstance(metadata.get("name"), str) or "key" in metadata:
        raise Refused("Send a file, and not a private one.")
    return metadata["name"]


def fetch_file(execution: Execution) -> str:
    file_name(execution)
    return _borrow(execution, execution.cause.message["file"])


def cause_with_body(execution: Execution) -> Cause:
    """A large body of a hook's request comes as a file."""
    cause = execution.cause
    if cause.body_file:
        cause.take_body(pathlib.Path(_borrow(execution, cause.body_file)).read_bytes())
    return cause


def _borrow(execution: Execution, file: str) -> str:
    if not os.path.exists(path := _path_of(execution, file)):
        execution.turn.ask_node(http={"name": "", "key": "", "url": FILE_URL + file})
    return path


def is_file_request(lacking: Json | None) -> bool:
    """The journal does not hold the file of a message, so a replayed turn may need it from the node again."""
    request = (lacking or {}).get("http")
    return isinstance(request, dict) and request["url"].startswith(FILE_URL) and "method" not in request


def send_file(execution: Execution, name: str, content: bytes, media_type: str) -> None:
    digest = hashlib.blake2b(content, digest_size=32).hexdigest()
    url = FILE_URL + digest
    if (stored := execution.journal.find(url).answer()) is None:
        path = _path_of(execution, digest + ".made")
        at = os.path.getsize(path) if os.path.exists(path) else 0
        end = at + UPLOAD_CHUNK_BYTES
        how = {"name": url, "method": "POST"} if end >= len(content) else {"name": "", "method": "PUT"}
        chunk = write_bytes(content[at:end], "text")
        execution.turn.ask_node(http={**how, "key": "", "url": url, "headers": {"at": str(at)}, **chunk})
    metadata = {**json.loads(stored), "name": name}
    file = metadata.pop("file")
    fields = {"to": execution.cause.user, "type": "signet.file", "content_type": media_type, "file": file}
    reply(execution, json.dumps(metadata), fields)


def _path_of(execution: Execution, name: str) -> str:
    if "signet:files" not in execution.config:
        raise Error("there are no files here: all nodes must run a release that has them")
    return os.path.join(execution.config["signet:files"], name)
