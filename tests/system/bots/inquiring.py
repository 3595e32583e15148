"""The steps that tests take with the bot in inquirer.py."""
import json
import pathlib
import time

from tests.system.support.operating import Operating

HERE = pathlib.Path(__file__).resolve().parent


def in_an_hour() -> int:
    return int(time.time() + 3600) * 1000


def sleep() -> dict:
    """The result of a handler that begins to sleep."""
    return {"journal": {"awaits": "signet:wait", "blocks": True, "deadline_ms": in_an_hour(), "fingerprint": ""}}


def tell(actor: str, result: dict, **more: object) -> dict:
    return {"kind": "tell", "actor": actor, "text": json.dumps(result), **more}


class Inquiring(Operating):
    def found_with_inquirer(self) -> None:
        self.bot = self.found_with_bot(HERE / "inquirer.py")["identity"]

    def deploy(self, version: str = "1", timeout_ms: int = 600_000) -> None:
        source = (HERE / "inquirer.py").read_text().replace('VERSION = "1"', f"VERSION = {version!r}")
        (self.here / "inquirer.py").write_text(source.replace("600_000", str(timeout_ms)))
        self.bot = self.order("bot", "deploy", self.here / "inquirer.py")[0]["identity"]

    def turn(self, who: str = "alice", **result: object) -> None:
        self.send(who, "inquirer", json.dumps(result))

    def inspect(self, actor: str, name: str, text: str = "") -> dict:
        """The operator's query."""
        return self.node.admin("/bots", "query", bot="inquirer", actor=actor, name=name, text=text)

    def letters(self) -> list[dict]:
        return self.node.dead_letters("inquirer")
