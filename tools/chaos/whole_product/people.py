"""People who use the shipped clients: the command line, and the JavaScript library through app.js."""
import base64
import concurrent.futures
import json
import pathlib
import shutil
import subprocess
import tempfile
import threading
import typing

from tools.chaos.chaos_cluster import Node, binary

from .app_process import AppProcess, Json
from .model import TOKEN, Finding

if typing.TYPE_CHECKING:
    from .environment import Environment

REQUEST_TIMEOUT_S = 4


def json_lines(text: str) -> list[Json]:
    return [json.loads(line) for line in text.splitlines() if line.startswith("{")]


class Person:
    """`send` and `unsend` report what the client has reported; None and False mean a failure or an unknown outcome."""

    def __init__(self, env: "Environment", name: str) -> None:
        self.env, self.name, self.permalink = env, name, ""
        self.replies: list[str] = []  # from bots, other than messages of the workload
        self.texts: list[str] = []  # the same, but never cleared
        self.last_error = ""

    def attach(self) -> bool:
        """Publishes the identity at the present nodes."""
        raise NotImplementedError

    def send(self, to: str, text: str, **options: typing.Any) -> Json | None:
        raise NotImplementedError

    def unsend(self, location: Json) -> bool:
        raise NotImplementedError

    def read(self) -> None:
        """Hands new messages to the model."""

    def close(self) -> None:
        pass

    def take(self, text: str, is_copy: bool) -> None:
        token = TOKEN.search(text)
        if token and not is_copy:
            self.env.model.deliver(self.name, token[0])
        if not token or is_copy or text.startswith("counted"):
            self.replies.append(text)
            self.texts.append(text)


class CommandLine(Person):
    def __init__(self, env: "Environment", name: str) -> None:
        super().__init__(env, name)
        self.home = env.cluster.directory / f"home-{name}"
        self.permalink = json_lines(self.run("id", "new", name).stdout)[0]["permalink"]
        self.keys: list[str] = []

    def run(self, *words: object, node: Node | None = None) -> subprocess.CompletedProcess[str]:
        command = [binary(), *map(str, words), "--home", str(self.home), "--json"]
        variables = {"SIGNET_NODE": (node or self.env.any_node()).url}
        done = subprocess.run(
            command, env=variables, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300
        )
        if done.returncode != 0:
            self.last_error = done.stderr.strip()
            self.env.note(f"{self.name}: {words[0]} exits with {done.returncode}: {self.last_error}")
        if done.returncode < 0 or done.returncode == 70:
            self.env.findings.append(Finding("client-crash", f"{command}: {done.stderr}"))
        return done

    def run_as_self(self, *words: object, node: Node | None = None) -> subprocess.CompletedProcess[str]:
        return self.run(*words, "--as", self.name, "--timeout", REQUEST_TIMEOUT_S, node=node)

    def attach(self) -> bool:
        keys = self.env.node_keys()
        if keys != self.keys:  # the operator has told people that a node has other keys
            (self.home / "clusters.json").unlink(missing_ok=True)
            self.keys = keys
        return self.run("id", "publish", self.name).returncode == 0

    def send(self, to: str, text: str, **options: typing.Any) -> Json | None:
        flags = [
            word
            for key, value in options.items()
            for word in (("--ttl", f"{value}s") if key == "expires" else (f"--{key}", value))
        ]
        done = self.run_as_self("send", "--to", to, *flags, text)
        if "signet id rotate" in done.stderr:
            self.run("id", "rotate", self.name)
        return (
            {key: json_lines(done.stdout)[-1].get(key, 0) for key in ("index", "link")}
            if done.returncode == 0
            else None
        )

    def unsend(self, location: Json) -> bool:
        return self.run_as_self("erase", "--index", location["index"], "--link", location["link"]).returncode == 0

    def inbox(self, *flags: object, node: Node | None = None) -> tuple[bool, list[tuple[str, bool]]]:
        """Whether the command succeeded, and each text with whether it is a copy from the history of a room."""
        saved = tempfile.mkdtemp(dir=self.home)
        done = self.run_as_self("inbox", "--wait", 0.3, "--save", saved, *flags, node=node)
        texts = []
        for line in json_lines(done.stdout):
            file = line.get("file", {})
            text = (
                file.get("text")
                or line.get("text")
                or base64.urlsafe_b64decode(line.get("body_base64url", "") + "==").decode()
            )
            if file:
                self.env.check_file(
                    self.name, text, pathlib.Path(file["saved"]).read_bytes() if file.get("saved") else None, file["id"]
                )
            if text:
                texts.append((text, line["type"] == "Said" and line["recipient"] == self.permalink))
        shutil.rmtree(saved)
        return done.returncode == 0, texts

    def read(self) -> None:
        limit = self.env.rng.choice((0, 0, 3))
        texts = self.inbox("--limit", limit)[1]
        for text, is_copy in texts:
            self.env.guarded(self.take, text, is_copy)  # a check that is repeated would not see the message again
        if limit and len(texts) > limit:
            raise Finding("limit-ignored", f"inbox --limit {limit} printed {len(texts)} messages")


class App(Person):
    def __init__(self, env: "Environment", name: str) -> None:
        super().__init__(env, name)
        self.process: AppProcess | None = None
        self.settings: Json = {"store": str(env.cluster.directory / f"{name}.store")}
        self.options: Json = {}
        self.writing = threading.Lock()

    def start(self) -> None:
        """Opens the client, or opens it again if the nodes or the settings have changed."""
        options = {
            "url": [node.url for node in self.env.cluster.nodes],
            "nodeKey": self.env.node_keys(),
            **self.settings,
        }
        if options != self.options or not self.process:
            self.close()
            self.options = options
            process = self.env.idle_app_process()
            process.on_event = self.take_event
            process.request("open", options=options)
            self.process = process

    def attach(self) -> bool:
        self.start()
        self.permalink = (answer := self.ask("connected") or {}).get("permalink", self.permalink)
        return bool(answer)

    def take_event(self, event: Json) -> None:
        if event["event"] == "error":
            self.env.note(f"{self.name}: {event['code']}: {event['message']}")
        elif event["event"] == "outcome":
            self.take_outcome(event)
        else:
            self.env.guarded(self.take_message, event)

    def take_outcome(self, event: Json) -> None:
        """A message whose tag is its token is acknowledged whenever its outcome arrives, also after a restart."""
        message = self.env.model.messages[event["tag"]]
        if event["status"] == "refused":
            self.env.note(f"{self.name}: {message} is refused")
        elif not message.location:
            self.env.acknowledge(message, {key: event[key] for key in ("index", "link")})

    def take_message(self, event: Json) -> None:
        if "file" in event:
            self.env.check_file(self.name, event["text"], event["file"] and base64.b64decode(event["file"]), None)
        self.take(event["text"], event["type"] == "Said" and not event.get("toMany"))

    def ask(self, command: str, timeout_s: float = REQUEST_TIMEOUT_S, **options: typing.Any) -> Json | None:
        with self.writing:
            if not self.process:
                return None
            future = self.process.request(command, **options)
        answer = future.result() if concurrent.futures.wait([future], timeout_s).done else {"error": "no answer"}
        if "error" in answer:
            self.last_error = answer["error"]
            self.env.note(f"{self.name}: {command} fails: {self.last_error}")
        return None if "error" in answer else answer

    def send(self, to: str, text: str, **options: typing.Any) -> Json | None:
        if "expires" in options:
            options["expires"] += self.env.now()
        return self.ask("send", to=to, text=text, **options)

    def unsend(self, location: Json) -> bool:
        return self.ask("erase", index=location["index"], link=location["link"]) is not None

    def close(self) -> None:
        with self.writing:
            process, self.process = self.process, None
        if process:
            process.request("close").result(60)
            self.env.idle_app_processes.append(process)
