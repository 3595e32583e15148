"""The fixtures of the releases, and a development node in a directory that holds one of them."""
import dataclasses
import json
import pathlib
import subprocess
import time
from typing import Any

from tests.system.support.node import SOURCE, Node
from tests.system.support.processes import wait_for
from tests.system.support.talking import lines

HERE = pathlib.Path(__file__).resolve().parent
Json = dict[str, Any]


@dataclasses.dataclass
class Release:
    name: str
    record: Json  # what the release said about its fixture

    @property
    def level(self) -> int:
        return self.record["feature_level"]


def releases(from_level: int = 1) -> list[Release]:
    """Oldest first."""
    names = sorted((each.stem for each in HERE.glob("*.json")), key=lambda name: [*map(int, name.split("."))])
    found = [Release(name, json.loads((HERE / f"{name}.json").read_text())) for name in names]
    if not (wanted := [each for each in found if each.level >= from_level]):
        raise FileNotFoundError(f"{HERE} has no fixture of feature level {from_level} or higher")
    return wanted


class Installation(Node):
    """`client_tree` is the source tree whose JavaScript client its apps use."""

    def __init__(self, settings: dict[str, object] | None = None, client_tree: pathlib.Path = SOURCE) -> None:
        super().__init__({"storage.free_percent_min": 0, **(settings or {})})
        self.client_tree = client_tree
        self.variables: dict[str, str] = {}

    def __enter__(self) -> "Installation":
        """Unlike a Node, it does not start yet."""
        return self

    def environment(self) -> dict[str, str]:
        inherited = {name: text for name, text in super().environment().items() if not name.startswith("AWS_")}
        return inherited | self.variables

    def unpack(self, release: Release, part: str = "") -> "Installation":
        """Unpacks the whole fixture, or the contents of one of its directories."""
        only = ["--strip-components=1", part] if part else []
        archive = HERE / f"{release.name}.tar.xz"
        subprocess.run(["tar", "--no-same-owner", "-xmf", archive, *only], cwd=self.directory, check=True)
        return self

    def set_clock(self, time_s: int) -> None:
        """The clock of each process that starts from now on begins at this time."""
        self.variables |= {
            "LD_PRELOAD": str(next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))),
            "FAKETIME": time.strftime("@%Y-%m-%d %H:%M:%S", time.gmtime(time_s)),
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
            "TZ": "UTC",
        }

    def talk(self, *words: object) -> list[Json]:
        return lines(self.signet(*words, "--node", self.url, "--json"))

    def order(self, *words: object) -> list[Json]:
        return lines(self.signet(*words, "--data", "data", "--json"))

    def add_person(self, name: str) -> None:
        self.signet("id", "new", name)
        self.talk("id", "publish", name)

    def permalink(self, name: str) -> str:
        return self.talk("id", "show", name)[0]["permalink"]

    def send(self, author: str, to: str, *words: object) -> Json:
        return self.talk("send", "--as", author, "--to", to, *words)[-1]

    def read(self, who: str, count: int, *flags: object) -> list[Json]:
        """Waits for the next messages, and acknowledges them."""
        return self.talk("inbox", "--as", who, "--limit", count, "--wait", 30, *flags)

    def inbox(self, who: str, count: int, *flags: object) -> list[str]:
        """Their texts, with "gone" for a deleted message."""
        return ["gone" if each.get("gone") else each["text"] for each in self.read(who, count, *flags)]

    def next_message(self, who: str) -> str:
        return self.inbox(who, 1)[0]

    def ask(self, author: str, bot: str, text: str) -> str:
        self.send(author, bot, text)
        return self.next_message(author)

    def verified(self, store: str, *flags: object) -> Json:
        """The report of `signet verify`, which must succeed."""
        return lines(self.signet("verify", store, "--json", *flags))[-1]

    def restore_in_place(self, backup: str, *flags: object) -> None:
        """Replaces the store of the stopped node, keeps its keys, and starts it."""
        old = self.data.rename(self.directory / "replaced")
        self.data.mkdir(0o700)
        (old / "keys").rename(self.data / "keys")
        self.order("restore", backup, *flags)
        self.start()
        wait_for("the restored node", lambda: self.status()["ready"])

    def state_hashes(self) -> dict[str, str]:
        """Of the stores, and of what the backups restore. Each is recomputed from its log."""
        reports = {"data": self.verified("data"), "encrypted": self.verified("encrypted", "--key-file", "key")}
        backups = {"clear": ["--new-keys"], "locked": ["--passphrase-file", "words"], "pruned": ["--new-keys"]}
        for name, flags in backups.items():
            if (self.directory / name).exists():
                self.signet("restore", name, "--data", f"restored-{name}", *flags)
                reports[name] = self.verified(f"restored-{name}")
        return {name: report["state_hash"] for name, report in reports.items()}

    def run_app(self, options: Json, program: str, *given: object) -> Any:
        """Runs the body of a JavaScript function that has the open client `me` and `given`, and returns its result."""
        opening = {**options, "url": self.url, "store": str(self.directory / options["store"])}
        script = f"""
            import {{ Signet }} from './src/node.js'
            const me = await Signet.open({json.dumps(opening)})
            const given = {json.dumps(given)}
            const result = await (async () => {{ {program} }})()
            await me.close()
            console.log(JSON.stringify(result ?? null))
        """
        runner = self.client_tree / "clients/javascript/tests/run"
        return json.loads(subprocess.check_output([runner, "program", script], timeout=90))

    def send_from_app(self) -> int:
        """Returns the number of the message in its lane."""
        program = "return (await me.send(given[0], 'from an app')).n"
        return self.run_app({"store": "app"}, program, self.permalink("bob"))
