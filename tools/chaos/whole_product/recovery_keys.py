"""A recovery key with history must recover the messages that the nodes hold, also after a restore or an emptied inbox."""
import contextlib

from .environment import Environment
from .model import Finding
from .people import App, Json

EARLIER, LATER = "before the recovery key", "after the restore"


class UnmodelledMessenger(App):
    """It runs only in a quiet cluster, and the model does not know its messages."""

    def __init__(self, env: Environment, name: str, **settings: object) -> None:
        super().__init__(env, name)
        self.settings.update(settings, messenger=True, marks=False)

    def take_message(self, event: Json) -> None:
        pass

    def connect(self) -> None:
        self.env.until(f"{self.name} attaches", self.attach, 90)

    def call(self, command: str, **options: object) -> Json:
        if (answer := self.ask(command, timeout_s=60, **options)) is None:
            raise Finding("messenger-fails", f"{command} of {self.name}: {self.last_error}")
        return answer

    def check_history(self, *expected: str) -> None:
        texts = (self.ask("history") or {}).get("texts", [])
        if missing := [each for each in expected if each not in texts]:
            raise Finding("lost/history", f"the history of {self.name} lacks '{missing[0]}'")


def deliver(env: Environment, reader: UnmodelledMessenger, text: str) -> None:
    """The writer is new, so it knows only the keys that the cluster announces."""
    with contextlib.closing(UnmodelledMessenger(env, f"writer-{env.now()}")) as writer:
        writer.connect()
        env.until(f"{writer.name} writes to {reader.name}", lambda: writer.send(reader.permalink, text))
    env.eventually(lambda: reader.check_history(text), 70)


def make_key(env: Environment) -> None:
    """The key is newer than the backup."""
    with contextlib.closing(UnmodelledMessenger(env, f"reader-{env.now()}")) as reader:
        reader.connect()
        deliver(env, reader, EARLIER)
        env.state["late recovery key"] = reader, reader.call("makeRecoveryKey")["recoveryKey"]


def check_recovery(env: Environment) -> None:
    env.counts["recoveries with a late key"] += 1
    reader, key = env.state.pop("late recovery key")
    recovered = UnmodelledMessenger(env, f"recovered-{env.now()}", recoveryKey=key)
    with contextlib.closing(reader), contextlib.closing(recovered):
        reader.connect()
        deliver(env, reader, LATER)
        recovered.connect()
        env.eventually(lambda: recovered.check_history(EARLIER, LATER), 70)


def check_unread_post(env: Environment) -> None:
    """The member has emptied the inbox, so the nodes hold posts but not their group key."""
    env.counts["recoveries of an unread post"] += 1
    author, member = (UnmodelledMessenger(env, f"{name}-{env.now()}") for name in ("author", "member"))
    with contextlib.closing(author):
        with contextlib.closing(member):
            author.connect()
            member.connect()
            key = member.call("makeRecoveryKey")["recoveryKey"]
            group = author.call("createGroup", members=[member.permalink])["group"]
            author.call("send", to=group, text="read")
            env.eventually(lambda: member.check_history("read"), 70)
            member.call("emptyInbox")
            author.call("send", to=group, text="read later")
            env.eventually(lambda: member.check_history("read later"), 70)
        author.call("send", to=group, text="unread")
        env.eventually(lambda: author.check_history("unread"), 70)
        with contextlib.closing(UnmodelledMessenger(env, f"recovered-{env.now()}", recoveryKey=key)) as recovered:
            recovered.connect()
            held = ["unread"] if env.model.deletes_read else ["read later", "unread"]
            env.eventually(lambda: recovered.check_history(*held), 70)


def after_operation(env: Environment) -> None:
    if env.operation == "retention":
        check_unread_post(env)
    # The rule for read messages deletes what a recovery key would read.
    if env.model.deletes_read:
        env.state.pop("late recovery key", None)
    elif env.operation == "backup":
        make_key(env)
    elif env.operation == "restore" and "late recovery key" in env.state:
        check_recovery(env)
