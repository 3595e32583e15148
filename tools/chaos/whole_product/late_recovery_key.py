"""A recovery key with history is made after a backup. After a restore, it must recover both earlier and later messages."""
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

    def check_history(self, *expected: str) -> None:
        texts = (self.ask("history") or {}).get("texts", [])
        if missing := [each for each in expected if each not in texts]:
            raise Finding("lost/late-recovery-key", f"the history of {self.name} lacks '{missing[0]}'")


def deliver(env: Environment, reader: UnmodelledMessenger, text: str) -> None:
    """The writer is new, so it knows only the keys that the cluster announces."""
    with contextlib.closing(UnmodelledMessenger(env, f"writer-{env.now()}")) as writer:
        writer.connect()
        env.until(f"{writer.name} writes to {reader.name}", lambda: writer.send(reader.permalink, text))
    env.eventually(lambda: reader.check_history(text), 70)


def make_key(env: Environment) -> None:
    with contextlib.closing(UnmodelledMessenger(env, f"reader-{env.now()}")) as reader:
        reader.connect()
        deliver(env, reader, EARLIER)
        answer = reader.ask("makeRecoveryKey", timeout_s=60)
    if not answer:
        raise Finding("messenger-fails", f"makeRecoveryKey of {reader.name}: {reader.last_error}")
    env.state["late recovery key"] = reader, answer["recoveryKey"]


def check_recovery(env: Environment) -> None:
    env.counts["recoveries with a late key"] += 1
    reader, key = env.state.pop("late recovery key")
    recovered = UnmodelledMessenger(env, f"recovered-{env.now()}", recoveryKey=key)
    with contextlib.closing(reader), contextlib.closing(recovered):
        reader.connect()
        deliver(env, reader, LATER)
        recovered.connect()
        env.eventually(lambda: recovered.check_history(EARLIER, LATER), 70)


def after_operation(env: Environment) -> None:
    # The rule for read messages deletes what a recovery key would read.
    if env.newer or env.model.deletes_read:
        env.state.pop("late recovery key", None)
    elif env.operation == "backup":
        make_key(env)
    elif env.operation == "restore" and "late recovery key" in env.state:
        check_recovery(env)
