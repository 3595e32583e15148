"""People who use the shipped clients: the command line, and the JavaScript library through app.js."""
import base64
import concurrent.futures
import itertools
import json
import pathlib
import shutil
import subprocess
import tempfile
import threading
import typing

import sandbox
from chaos_cluster import Node, binary

from .model import TOKEN, Finding

if typing.TYPE_CHECKING:
    from .environment import World

Json = dict[str, typing.Any]
ANSWER_S = 4


def json_lines(text: str) -> list[Json]:
    return [json.loads(line) for line in text.splitlines() if line.startswith("{")]


class Person:
    """`send` and `unsend` report what the client has reported; None and False mean a failure or an unknown outcome."""

    def __init__(self, world: "World", name: str) -> None:
        self.world, self.name, self.permalink = world, name, ""
        self.replies: list[str] = []  # from bots, other than messages of the workload
        self.last_error = ""

    def attach(self) -> bool:
        """Publishes the identity at the present nodes."""
        raise NotImplementedError

    def send(self, to: str, text: str, **how: typing.Any) -> Json | None:
        raise NotImplementedError

    def unsend(self, place: Json) -> bool:
        raise NotImplementedError

    def read(self) -> None:
        """Hands new messages to the model."""

    def close(self) -> None:
        pass

    def take(self, text: str, is_copy: bool) -> None:
        token = TOKEN.search(text)
        if token and not is_copy:
            self.world.model.deliver(self.name, token[0])
        if not token or is_copy or text.startswith("counted"):
            self.replies.append(text)


class CommandLine(Person):
    def __init__(self, world: "World", name: str) -> None:
        super().__init__(world, name)
        self.home = world.cluster.directory / f"home-{name}"
        self.permalink = json_lines(self.run("id", "new", name).stdout)[0]["permalink"]
        self.keys: list[str] = []

    def run(self, *words: object, node: Node | None = None) -> subprocess.CompletedProcess[str]:
        command = [binary(), *map(str, words), "--home", str(self.home), "--json"]
        env = {"SIGNET_NODE": (node or self.world.any_node()).url}
        done = subprocess.run(command, env=env, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)
        if done.returncode != 0:
            self.last_error = done.stderr.strip()
            self.world.note(f"{self.name}: {words[0]} exits with {done.returncode}: {self.last_error}")
        if done.returncode < 0 or done.returncode == 70:
            self.world.findings.append(Finding("client-crash", f"{command}: {done.stderr}"))
        return done

    def talk(self, *words: object, node: Node | None = None) -> subprocess.CompletedProcess[str]:
        return self.run(*words, "--as", self.name, "--patience", ANSWER_S, node=node)

    def attach(self) -> bool:
        keys = self.world.node_keys()
        if keys != self.keys:  # the operator has told people that a node has other keys
            (self.home / "clusters.json").unlink(missing_ok=True)
            self.keys = keys
        return self.run("id", "publish", self.name).returncode == 0

    def send(self, to: str, text: str, **how: typing.Any) -> Json | None:
        flags = [
            word for key, value in how.items() for word in (f"--{key}", f"{value}s" if key == "expires" else value)
        ]
        done = self.talk("send", "--to", to, *flags, text)
        if "signet id rotate" in done.stderr:
            self.run("id", "rotate", self.name)
        return (
            {key: json_lines(done.stdout)[-1].get(key, 0) for key in ("index", "link")}
            if done.returncode == 0
            else None
        )

    def unsend(self, place: Json) -> bool:
        return self.talk("erase", "--index", place["index"], "--link", place["link"]).returncode == 0

    def inbox(self, *flags: object, node: Node | None = None) -> tuple[bool, list[tuple[str, bool]]]:
        """Whether the command succeeded, and each text with whether it is a copy from the history of a room."""
        saved = tempfile.mkdtemp(dir=self.home)
        done = self.talk("inbox", "--wait", 0.3, "--save", saved, *flags, node=node)
        texts = []
        for line in json_lines(done.stdout):
            file = line.get("file", {})
            text = (
                file.get("text")
                or line.get("text")
                or base64.urlsafe_b64decode(line.get("body_base64url", "") + "==").decode()
            )
            if file:
                self.world.check_file(
                    self.name, text, pathlib.Path(file["saved"]).read_bytes() if file.get("saved") else None, file["id"]
                )
            if text:
                texts.append((text, line["type"] == "Said" and line["recipient"] == self.permalink))
        shutil.rmtree(saved)
        return done.returncode == 0, texts

    def read(self) -> None:
        limit = self.world.draw.choice((0, 0, 3))
        texts = self.inbox("--limit", limit)[1]
        for text, is_copy in texts:
            self.take(text, is_copy)
        if limit and len(texts) > limit:
            raise Finding("limit-ignored", f"inbox --limit {limit} printed {len(texts)} messages")


class App(Person):
    def __init__(self, world: "World", name: str) -> None:
        super().__init__(world, name)
        self.process: subprocess.Popen[str] | None = None
        self.options: Json = {}
        self.ids = itertools.count()
        self.waiting: dict[int, concurrent.futures.Future[Json]] = {}
        self.writing = threading.Lock()

    def attach(self) -> bool:
        options = {
            "url": [node.url for node in self.world.cluster.nodes],
            "nodeKey": self.world.node_keys(),
            "store": str(self.world.cluster.directory / f"{self.name}.store"),
        }
        if options != self.options or not self.process:
            self.close()
            self.options = options
            self.process = subprocess.Popen(
                ["node", str(pathlib.Path(__file__).with_name("app.js")), json.dumps(options)],
                text=True,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                preexec_fn=sandbox.die_with_parent,
            )
            threading.Thread(target=self.listen, args=(self.process.stdout,), daemon=True).start()
        self.permalink = (answer := self.ask("connected") or {}).get("permalink", self.permalink)
        return bool(answer)

    def listen(self, lines: typing.IO[str]) -> None:
        for said in map(json.loads, lines):
            if "id" in said:
                self.waiting.pop(said["id"]).set_result(said)
            elif said["event"] == "error":
                self.world.note(f"{self.name}: {said['code']}: {said['message']}")
            else:
                self.world.guarded(self.take_message, said)

    def take_message(self, said: Json) -> None:
        if "file" in said:
            self.world.check_file(self.name, said["text"], said["file"] and base64.b64decode(said["file"]), None)
        self.take(said["text"], said["type"] == "Said" and not said.get("toMany"))

    def ask(self, command: str, **how: typing.Any) -> Json | None:
        number, future = next(self.ids), concurrent.futures.Future[Json]()
        self.waiting[number] = future
        with self.writing:
            if not self.process or not self.process.stdin:
                return None
            print(json.dumps({"id": number, "command": command, **how}), file=self.process.stdin, flush=True)
        answer = future.result() if concurrent.futures.wait([future], ANSWER_S).done else {"error": "no answer"}
        if "error" in answer:
            self.last_error = answer["error"]
            self.world.note(f"{self.name}: {command} fails: {self.last_error}")
        return None if "error" in answer else answer

    def send(self, to: str, text: str, **how: typing.Any) -> Json | None:
        if "expires" in how:
            how["expires"] += self.world.now()
        return self.ask("send", to=to, text=text, **how)

    def unsend(self, place: Json) -> bool:
        return self.ask("erase", index=place["index"], link=place["link"]) is not None

    def close(self) -> None:
        with self.writing:
            process, self.process = self.process, None
        if process and process.stdin:
            process.stdin.close()
            process.wait(60)
