"""A private group of messengers: an owner with two devices, a member who loses hers, and a visitor who comes and goes."""
import collections.abc
import functools
import math
import pathlib
import random
import socket
import threading
import time

from .environment import Environment
from .model import Finding, Message
from .people import App, Json

CHANNEL = "group"
# During the other operations, the owner removes the visitor.
VISITOR_LEAVES_DURING = ("remove_room", "kill", "redeploy")


def may_be_refused(env: Environment, post: Message) -> bool:
    """A room that has lost the record refuses a post, and the author's device sends it again once the record is back."""
    return env.operation == "remove_room" and post.token not in env.state.get("forwarded_posts", ())


class Messenger(App):
    """One device. To the model, a recovered device is the same reader as the one that it replaces."""

    def __init__(self, env: Environment, name: str, **settings: object) -> None:
        super().__init__(env, name)
        self.settings.update(settings, messenger=True)
        self.inherited: set[str] = set()  # the tokens that lost devices or stores were given
        self.start()

    def attach(self) -> bool:
        """It does not wait: after a restore, a recovered device can log in only once a contact has posted."""
        if self.last_error in ("login_refused", "not_invited"):
            self.last_error = ""
            self.close()
        self.start()
        return True

    def is_connected(self) -> bool:
        self.attach()
        return super().attach()

    def recover(self, recovery_key: str) -> None:
        self.close()
        self.inherited = {each.token for each in self.env.model.all() if self.name in each.delivered}
        self.env.model.forget_order(self.name)
        self.settings |= {
            "store": f"{self.env.cluster.directory}/{self.name}-{self.env.now()}.store",
            "recoveryKey": recovery_key,
        }
        self.start()

    def queue_offline(self, command: str, to: str, token: str) -> bytes:
        """Gives a command without a connection, and closes. Returns a backup of the store in which it is waiting."""
        with socket.socket() as not_listening:
            not_listening.bind(("127.0.0.1", 0))
            self.settings["url"] = f"ws://127.0.0.1:{not_listening.getsockname()[1]}"
            self.start()
            if not self.ask(command, timeout_s=60, to=to, text=token):
                raise Finding("messenger-fails", f"{command} of {self.name}: {self.last_error}")
            self.close()
        del self.settings["url"]
        return pathlib.Path(self.settings["store"]).read_bytes()

    def restore(self, backup: bytes) -> None:
        self.close()
        self.inherited = {each.token for each in self.env.model.all() if self.name in each.delivered}
        pathlib.Path(self.settings["store"]).write_bytes(backup)
        self.start()

    def take_message(self, event: Json) -> None:
        message = self.env.model.messages[event["text"]]
        if message.token in self.inherited:
            return
        # A post that the room has refused is sent again, and one that was sent meanwhile can overtake it.
        is_unordered = event["isLate"] or may_be_refused(self.env, message)
        self.env.model.deliver(self.name, message.token, is_unordered)


class PrivateGroup:
    """At most one change is under way. It ends when every device shows it, and until then its subject may miss posts."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self.lock = threading.RLock()
        self.visitors = 0
        self.phone, self.anna = (env.add(Messenger(env, name)) for name in ("phone", "anna"))
        self.visitor = self.new_visitor()
        self.connect(self.phone, self.anna, self.visitor)
        self.recovery_key = self.call(self.anna, "makeRecoveryKey")["recoveryKey"]
        self.laptop = env.add(Messenger(env, "laptop", identity=self.call(self.phone, "invite")["identity"]))
        self.connect(self.laptop)
        self.id = self.call(self.phone, "createGroup", members=[self.anna.permalink, self.visitor.permalink])["group"]
        self.is_visitor_in, self.is_visitor_erased = True, False
        self.changing: Messenger | None = None
        self.remaining: list[collections.abc.Callable[[], object]] = []  # each is repeated until it succeeds
        self.may_change = True
        self.unsent: set[str] = set()
        self.removed_at = math.inf  # when the lost device was removed
        env.until("every device knows the group", self.is_roster_known)

    def new_visitor(self) -> Messenger:
        self.visitors += 1
        return self.env.add(Messenger(self.env, f"visitor{self.visitors}", marks=False))

    def connect(self, *devices: Messenger) -> None:
        for device in devices:
            self.env.until(f"{device.name} attaches", device.is_connected, 90)

    def call(self, device: Messenger, command: str, **options: object) -> Json:
        """For commands that must not be repeated."""
        if answer := device.ask(command, timeout_s=60, **options):
            return answer
        raise Finding("messenger-fails", f"{command} of {device.name}: {device.last_error}")

    # --- posts

    def members(self) -> list[Messenger]:
        return [self.phone, self.laptop, self.anna, *([self.visitor] if self.is_visitor_in else [])]

    def posts(self) -> list[Message]:
        return [each for each in self.env.model.all() if each.channel == CHANNEL]

    def post(self, author: Messenger, unsure: collections.abc.Iterable[Messenger] = ()) -> bool:
        """A reader who is neither a member nor `unsure` must never be given the post."""
        optional = {each.name for each in (*unsure, self.changing) if each}
        readers = sorted({each.name for each in self.members()} | optional)
        message = self.env.model.begin("groups", author.name, readers, CHANNEL)
        message.is_pipelined = True
        message.optional |= optional
        self.env.counts["group posts"] += 1
        return author.send(self.id, message.token, tag=message.token) is not None

    def step(self, rng: random.Random) -> bool:
        with self.lock:
            if self.may_change and not self.changing and rng.random() < 0.4:
                # A restore may lose a device that nobody has seen.
                may_recover = self.env.operation != "restore"
                self.lose_device() if may_recover and rng.random() < 0.25 else self.move_visitor(rng)
            is_acknowledged = self.post(rng.choice([each for each in self.members() if each is not self.changing]))
            self.advance()
            return is_acknowledged

    # --- changes

    def advance(self) -> None:
        while self.remaining and self.remaining[0]():
            del self.remaining[0]
        if not self.remaining:
            self.changing = None

    def is_roster_known(self) -> bool:
        expected = sorted({each.permalink for each in self.members()})
        return all(
            (device.ask("members", group=self.id) or {}).get("members")
            == (expected if device in self.members() else [])
            for device in (self.phone, self.laptop, self.anna, *([] if self.is_visitor_erased else [self.visitor]))
        )

    def lose_device(self) -> None:
        self.env.counts["recoveries"] += 1
        self.changing, self.removed_at = self.anna, math.inf
        for message in self.posts():
            is_held = message.author == self.anna.name and (not message.location or may_be_refused(self.env, message))
            message.optional |= set(message.readers) if is_held else {self.anna.name}
        self.anna.recover(self.recovery_key)
        self.remaining = [
            self.anna.is_connected,
            lambda: self.anna.ask("removeOtherDevices"),
            self.has_read_new_post,
            self.is_roster_known,
        ]

    def has_read_new_post(self) -> bool:
        """This shows that the recovered device has announced its encryption key."""
        self.removed_at = min(self.removed_at, self.env.now())
        return any(each.began > self.removed_at and self.anna.name in each.delivered for each in self.posts())

    def move_visitor(self, rng: random.Random) -> None:
        if self.is_visitor_erased and not self.is_visitor_in:
            return
        self.env.counts["group changes"] += 1
        self.changing, name = self.visitor, self.visitor.name
        self.is_visitor_in = not self.is_visitor_in
        for message in self.posts():
            # A post is for the members at the time when it is sent, and one that a restore has rolled back may be sent again.
            # The room orders the messages of different senders, so a removal can overtake a post that it has not forwarded yet.
            is_overtaken = not self.is_visitor_in and not message.delivered
            if (
                message.acknowledged == math.inf
                or message.rolled_back
                or is_overtaken
                or may_be_refused(self.env, message)
            ):
                message.readers = sorted({*message.readers, name})
                message.optional |= set(message.readers) if message.author == name else {name}
        if not self.is_visitor_in and self.env.operation in VISITOR_LEAVES_DURING:
            self.env.counts["group leaves"] += 1
            command = functools.partial(self.visitor.ask, "leaveGroup", group=self.id)
        else:
            # Adding a present member again must not cost that member any post.
            added = [self.visitor.permalink, self.anna.permalink]
            change = {"add": added} if self.is_visitor_in else {"remove": [self.visitor.permalink]}
            command = functools.partial(
                rng.choice((self.phone, self.laptop)).ask, "changeGroup", group=self.id, **change
            )
        self.remaining = [command, self.is_roster_known]

    def finish_change(self) -> None:
        """A device that has missed a change learns of it with the next post."""

        def is_finished() -> bool:
            self.advance()
            if self.changing:
                self.post(self.phone)
                time.sleep(0.5)
            return not self.changing

        self.env.until(f"the change of {self.changing and self.changing.name} is known to all", is_finished, 90)

    def erase_visitor(self) -> None:
        with self.lock:
            self.finish_change()
            self.env.model.erase_person(self.visitor.name)
            self.env.command("member", "erase", self.visitor.permalink)
            self.is_visitor_erased = True
            if self.is_visitor_in:
                self.move_visitor(self.env.rng)

    # --- in a quiet cluster

    def restore_laptop(self) -> None:
        """The backup holds a waiting post that has been sent since, so it must not arrive again."""
        self.env.counts["store restores"] += 1
        message = self.env.model.begin(
            "groups", self.laptop.name, sorted(each.name for each in self.members()), CHANNEL
        )
        message.is_pipelined = True
        backup = self.laptop.queue_offline("queue", self.id, message.token)
        self.connect(self.laptop)
        self.env.until(f"{message} is acknowledged", lambda: message.location, 90)
        self.laptop.restore(backup)
        self.connect(self.laptop)
        self.env.until("the restored device posts", lambda: self.post(self.laptop), 90)

    def history_of(self, device: Messenger) -> set[str]:
        return set(self.call(device, "history", chat=self.id)["texts"])

    def set_marks(self, device: Messenger, is_on: bool) -> None:
        device.close()
        device.settings["marks"] = is_on
        self.connect(device)

    def post_to_unsend(self, author: Messenger) -> Message:
        """A new post that all members have read."""
        self.env.until(f"{author.name} posts", lambda: self.post(author), 90)
        post = self.posts()[-1]
        self.env.until(
            f"all members have {post}", lambda: all(post.token in self.history_of(each) for each in self.members()), 90
        )
        post.optional |= set(post.readers)
        self.unsent.add(post.token)
        return post

    def unsend_offline(self) -> None:
        """The author closes before the unsend has reached a node."""
        self.env.counts["offline unsends"] += 1
        self.laptop.queue_offline("queueUnsend", self.id, self.post_to_unsend(self.laptop).token)
        self.connect(self.laptop)

    def check_unsent(self) -> None:
        """No later restore, recovery or change of members may bring an unsent post back."""
        for device in self.members() if self.unsent else ():
            if kept := self.unsent & self.history_of(device):
                raise Finding("outlives-unsend/groups", f"the history of {device.name} has {', '.join(sorted(kept))}")

    def resume(self) -> None:
        self.may_change = False
        self.connect(self.phone)
        if self.env.operation == "restore":
            # The owner brings the record back when it connects, and publishes the identities of the members when it posts.
            unsure = self.members()
            self.env.until(
                "all are connected",
                lambda: self.post(self.phone, unsure) and all(map(Messenger.is_connected, unsure)),
                90,
            )
            # A removed visitor who is newer than the backup was refused while admission was closed.
            if not self.is_visitor_erased:
                self.connect(self.visitor)
        self.finish_change()
        if self.is_visitor_erased:
            self.env.model.erase_person(self.visitor.name)
            self.env.people.pop(self.visitor.name).close()
            self.visitor, self.is_visitor_erased = self.new_visitor(), False
        self.connect(self.laptop, self.anna, self.visitor)
        if self.env.operation == "backup":
            self.restore_laptop()
        if self.env.operation == "unsend":
            self.unsend_offline()
