"""A bot's process as a node runs it: requests in, results out, one JSON line each (bots/sdk/signet/turn_json.hpp)."""
import json
import subprocess

BOT, USER, LINK = "b0" * 32, "a1" * 32, "11" * 32


def request(id, text=None, state=None, **more):
    """A text of the user, unless `more` brings another cause."""
    out = {"id": id, "bot": BOT, "user": USER, "number": id, "attempt": 1, "now_ms": 1_700_000_000_000, "seed": "5e" * 32,
           "contract": 3, "begun": True, "state": state, **more}
    if text is not None:
        out["message"] = {"link": LINK, "position": id, "index": 40 + id, "time_ms": 1_700_000_000_000, "type": "text",
                          "text": text}
    return out


def journal_entry(asked, result):
    """What a node records of a turn that suspends."""
    wait = result["journal"]
    return {"request": json.dumps(asked), "awaits": wait["awaits"], "fingerprint": wait.get("fingerprint", ""), "has_state": True}


def step_request(id, journal, then=None, **more):
    """For the lone step of the wait in which `journal` ends. `then` is the id of the turn that it may continue with."""
    out = {"id": id, "step": 0, "contract": 3, "journal": journal, **more}
    if then is not None:
        out["then"] = request(then, mail={"kind": "answer", "actor": "signet:step/0", "call": 1, "type": "text"})
    return out


class Dialogue:
    """The turns of one user, with the state and the journal that a node would keep. The handlers wait only for the user."""

    def __init__(self, bot):
        self.bot, self.state, self.journal, self.number = bot, None, [], 0

    def happens(self, **cause):
        self.number += 1
        asked = request(self.number, state=self.state, **cause)
        resumes = self.journal and self.journal[-1]["awaits"] == asked.get("message", {}).get("type")
        self.bot.write({**asked, "journal": self.journal} if resumes else asked)
        result = self.bot.read()
        self.state = result.get("state", self.state)
        if isinstance(wait := result.get("journal"), dict):
            step = journal_entry(asked, result)
            self.journal = [*self.journal, step] if resumes else [step]
        elif wait == "end":
            self.journal = []
        return result


class BotProcess:
    """Its standard error is kept: `log` after it has ended."""

    def __init__(self, *command, **more):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **more)
        self.log = ""

    def write(self, *requests):
        self.process.stdin.write(b"".join(json.dumps(one).encode() + b"\n" for one in requests))
        self.process.stdin.flush()

    def read(self):
        """The next result; None: there will be none."""
        line = self.process.stdout.readline()
        return json.loads(line) if line else None

    def ask(self, *arguments, **more):
        self.write(request(*arguments, **more))
        return self.read()

    def end(self):
        """Ends its input and gives the exit code."""
        rest, log = self.process.communicate(timeout=60)
        assert not rest, rest
        self.log = log.decode()
        return self.process.returncode

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()
