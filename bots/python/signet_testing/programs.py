"""The second layer of the test environment: it runs a program, and supplies the rows, files, responses and queries that it asks for."""
from __future__ import annotations

import json
import pathlib
import random
import shutil
import tempfile
import weakref

import signet_bot
from signet_bot.protocol import read_bytes, write_bytes

from .handler_cache import HandlerCache
from .mailboxes import Mailboxes
from .records import Conversation, Invocation, Json, id_of
from .services import Services, fetch_together, record_response

QUERY_URL = "signet:query/"
CRASH_RATE = 0.1


class Programs(Mailboxes):
    def __init__(self, bots: tuple[signet_bot.Bot, ...], seed: int) -> None:
        super().__init__(bots)
        #: What c.config gives.
        self.config: dict[str, str] = {}
        #: For c.http, by name: is given the request, and returns a signet_bot.Response or raises OSError.
        self.services: Services = {}
        self._seed, self._draw = seed, random.Random(seed)
        self._cache = HandlerCache()
        self._files = tempfile.mkdtemp(prefix="signet-world-")
        weakref.finalize(self, shutil.rmtree, self._files)

    def _file(self, name: str) -> pathlib.Path:
        return pathlib.Path(self._files, name)

    def _common_fields(self, where: Conversation) -> Json:
        """Of the requests for turns and for queries."""
        is_user = where.name.startswith("user/")
        return {
            "id": 0,
            "contract": 3,
            "bot": id_of(where.bot),
            "now_ms": self.now_ms,
            "seed": self._draw.randbytes(32).hex(),
            "state": where.state,
            "config": {**self.config, "signet:files": self._files, "signet:error_messages": "true"},
            "ranges": [],
            **({"user": where.name[5:]} if is_user else {"user": id_of(where.name), "actor": where.name}),
        }

    def _run(self, where: Conversation, release: Invocation, request: Json) -> Json:
        while True:
            result = self._cache.run(release.program.turn, request)
            request.pop("sent", None)
            recorded, request["outside"] = request["outside"], result.get("outside", [])
            asked = result.get("http", [])
            asked = [asked] if isinstance(asked, dict) else asked
            is_own = bool(asked) and asked[0]["url"].startswith("signet:")
            failure = None
            if where.attempts and not request["begun"] and (result.get("begin") or asked and not is_own):
                request["begun"], where.attempts.pin = True, Invocation(release.program, release.moved)
                where.attempts.fixed_inputs = {name: request[name] for name in ("now_ms", "seed", "outside")}
            elif read := result.get("read"):
                request["ranges"].append(where.read(read))
            elif is_own:
                request["begun"] = False  # the answer becomes a fixed input if the turn acts on it
                failure = self._answer_itself(where, asked[0], request["outside"])
            elif asked:
                if self._seed:
                    self._draw.shuffle(asked)
                failure = fetch_together(self.services, asked, result.get("http_first", False), request["outside"])
                request["sent"] = asked
            elif not result.get("begin"):
                return result
            if failure:
                return {"error": failure.pop("error"), "rule": {**result["rule"], **failure}}
            if self._seed and request["outside"] != recorded and self._draw.random() < CRASH_RATE:
                request["outside"] = recorded  # the node crashes before the newest result is durable

    def _answer_itself(self, where: Conversation, asked: Json, outside: list[Json]) -> Json | None:
        kind, _, name = asked["url"].partition("/")
        if asked["url"].startswith(QUERY_URL):
            text = read_bytes(asked, "text")
            reply = self._query(self._at(where.bot, name), asked["headers"]["name"], text, asked["headers"]["about"])
            if "error" in reply:
                return {"error": reply["error"]}
            status, body = 200 if reply["kind"] == "answer" else 400, read_bytes(reply, "text")
            outside.append(record_response(asked["name"], status, {"type": reply["type"]}, body))
            return None
        answer = self._objects.get(name, ({}, b""))[1] if kind == "signet:object" else self._upload(name, asked)
        if asked["name"]:
            outside.append({"name": asked["name"], **write_bytes(answer, "answer")})
        return None

    def _upload(self, name: str, asked: Json) -> bytes:
        with self._file(name + ".made").open("ab") as made:
            made.write(read_bytes(asked, "text"))
        size = self._file(name).write_bytes(self._file(name + ".made").read_bytes())
        return json.dumps({"file": name, "root": name, "size": size}).encode()

    def _query(self, where: Conversation, name: str, text: str | bytes, asker: str) -> Json:
        """The answer or the refusal as mail, or else "error" and "trace"."""
        program, kind = self._bots[where.bot], where.name.partition("/")[0]
        if (name if kind == "user" else f"{kind}/{name}") not in program.describe().get("queries", ()):
            owner = "this bot" if kind == "user" else f'the kind "{kind}"'
            return {"error": f'{owner} has no on_query("{name}")', "trace": ""}
        mail = {"kind": "call", "actor": "", "type": "text", **write_bytes(text, "text")}
        mail.update({"about": asker} if asker else {})
        request: Json = {**self._common_fields(where), "query": name, "number": 0, "attempt": 1, "mail": mail}
        while read := (result := self._cache.run(program.turn, request)).get("read"):
            request["ranges"].append(where.read(read))
        if "error" in result:
            return {"error": f'the query "{name}" has failed: {result["error"]}', "trace": result.get("trace", "")}
        return result["mail"][0]
