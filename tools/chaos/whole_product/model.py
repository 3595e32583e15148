"""What the product has promised so far. The model does no I/O and shares no code with Signet.

Every message carries a unique token. For each reader, a message is in one of three states:

    required    it was acknowledged, and nothing may have deleted it
    deleted     it must become unreadable, and must stay so once that has been observed
    optional    its outcome is unknown, a rule may have deleted it, or a restore has rolled it back
"""
import dataclasses
import math
import re
import threading
import time
import typing

TOKEN = re.compile(r"tk\d{6}x")
ROOM = "room"


class Finding(Exception):
    """A broken promise. `code` names the kind, and is what expected failures are matched against."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(f"{code}: {text}")
        self.code = code


@dataclasses.dataclass
class Message:
    token: str
    workload: str
    author: str
    readers: list[str]
    channel: str  # messages of one author in one channel keep their order
    began: float
    acknowledged: float = math.inf
    expires: float = math.inf
    location: dict[str, typing.Any] = dataclasses.field(default_factory=dict)  # log index and link
    file: bytes | None = None
    file_id: str | None = None
    is_pipelined: bool = False  # it keeps its order even if it is sent before the previous one is acknowledged
    duplicates_max: int = 0  # how often its author has repeated it with QoS 1
    rolled_back: bool = False
    first_delivered: float = math.inf
    # A restore has kept this message, and may have rolled back the turn in which a bot forwarded or answered it.
    is_forwarded_again: bool = False
    optional: set[str] = dataclasses.field(default_factory=set)
    deleted: dict[str, str] = dataclasses.field(default_factory=dict)  # reader -> reason
    deletion_observed: set[str] = dataclasses.field(default_factory=set)
    delivered: set[str] = dataclasses.field(default_factory=set)
    read_at: dict[str, float] = dataclasses.field(
        default_factory=dict
    )  # reader -> when their read position had passed it
    unread_again: set[str] = dataclasses.field(
        default_factory=set
    )  # readers whose read position a restore has moved before it

    def is_required(self, reader: str) -> bool:
        may_be_deleted = (
            reader in self.optional
            or reader in self.deleted
            or self.expires < math.inf
            and time.time() > self.expires - 1
        )
        return reader in self.readers and self.acknowledged < math.inf and not self.rolled_back and not may_be_deleted

    def must_precede(self, other: "Message") -> bool:
        """Both have the same author and channel."""
        if self.duplicates_max and self.optional:  # the first copy may have been deleted
            return False
        return self.token < other.token if self.is_pipelined else self.acknowledged < other.began

    def is_deleted_everywhere(self) -> bool:
        return set(self.readers) <= set(self.deleted)

    def __str__(self) -> str:
        return f"{self.token} ({self.workload}, from {self.author})"


class Model:
    def __init__(self) -> None:
        self.messages: dict[str, Message] = {}
        self.deletes_read = False
        self.deletes_unread = False
        self._newest: dict[tuple[str, str, str], Message] = {}
        self._lock = threading.Lock()

    def all(self) -> list[Message]:
        with self._lock:
            return list(self.messages.values())

    def begin(self, workload: str, author: str, readers: list[str], channel: str = "direct") -> Message:
        with self._lock:
            message = Message(f"tk{len(self.messages):06}x", workload, author, readers, channel, time.time())
            self.messages[message.token] = message
        if self.deletes_unread:
            message.optional.update(readers)
        return message

    def deliver(self, reader: str, token: str, is_late: bool = False) -> None:
        """A reader was given a message as a new one. `is_late`: it had been reported as missing, so it has no order."""
        message = self.messages[token]
        if reader not in message.readers and message.channel != ROOM:
            raise Finding("misdelivered", f"{reader} was given {message}")
        if reader in message.deletion_observed:
            raise Finding("deleted-returns", f"{reader} was given {message} after {message.deleted[reader]}")
        message.first_delivered = min(message.first_delivered, time.time())
        if message.duplicates_max and reader in message.delivered:
            return
        if not message.rolled_back and not message.is_forwarded_again:
            if reader in message.delivered:
                raise Finding("delivered-twice", f"{reader} was given {message} twice")
            newest = self._newest.get((reader, message.author, message.channel))
            if not is_late and newest and not newest.rolled_back and message.must_precede(newest):
                raise Finding("out-of-order", f"{reader} was given {message} after {newest}")
            if not is_late:
                self._newest[reader, message.author, message.channel] = message
        message.delivered.add(reader)

    def forget_order(self, reader: str) -> None:
        """A new device of this reader starts again, and may be able to read a message that the lost one could not."""
        for key in list(self._newest):
            if key[0] == reader:
                del self._newest[key]

    def delete(self, message: Message, reason: str, readers: list[str] | None = None) -> None:
        for reader in readers or message.readers:
            if message.deleted.get(reader, "retention") == "retention":
                message.deleted[reader] = reason

    def erase_person(self, name: str) -> None:
        for message in self.all():
            if message.author == name:
                self.delete(message, "erasure")
            elif name in message.readers:
                self.delete(message, "erasure", [name])

    def apply_rules(self) -> None:
        """Marks what expiry and the rule for read messages delete."""
        for message in self.all():
            if message.expires < time.time():
                self.delete(message, "expiry")
            elif self.deletes_read:
                message.optional |= message.delivered
                if message.delivered >= set(message.readers) and not message.rolled_back and not message.unread_again:
                    self.delete(message, "retention")

    def restore(self, backup_began: float) -> None:
        """The cluster is back at a backup. Rules and read positions are rolled back with it; expiry is not."""
        for message in self.all():
            message.rolled_back |= message.acknowledged > backup_began
            message.is_forwarded_again |= message.channel != "direct" and message.first_delivered > backup_began
            message.unread_again |= {reader for reader, at in message.read_at.items() if at > backup_began}
            for reader, reason in list(message.deleted.items()):
                # An author may send a rolled-back message again, and then it is a new message in the emptied inbox.
                is_undone = reason == "retention" or reason == "emptying" and message.rolled_back
                if is_undone:
                    del message.deleted[reader]
                    message.optional.add(reader)
                if is_undone or message.rolled_back:
                    message.deletion_observed.discard(reader)

    def validate_inbox(self, reader: str, node: str, tokens: list[str], copies: list[str]) -> None:
        """Compares a whole inbox, as one node serves it. `copies`: tokens in answers with the history of a room."""
        for message in self.all():
            count = tokens.count(message.token)
            if message.is_required(reader) and count == 0:
                raise Finding("lost", f"{message} is not in the inbox of {reader} at node {node}")
            if count > 1 + message.duplicates_max:
                raise Finding("stored-twice", f"{message} is in the inbox of {reader} {count} times")
            reason = message.deleted.get(reader)
            if reason and (count or message.token in copies and reason not in ("retention", "emptying")):
                code = "deleted-returns" if reader in message.deletion_observed else f"outlives-{reason}"
                raise Finding(f"{code}/{message.workload}", f"node {node} serves {message} to {reader} after {reason}")

    def note_read(self, reader: str) -> None:
        """This reader has read their whole inbox, and no node serves them what is deleted any more."""
        for message in self.all():
            if reader in message.delivered and (reader not in message.read_at or reader in message.unread_again):
                message.read_at[reader] = time.time()
                message.unread_again.discard(reader)
            if reader in message.deleted and message.acknowledged < math.inf and not message.rolled_back:
                message.deletion_observed.add(reader)

    def waiting_bytes(self, reader: str) -> tuple[int, int]:
        """Bounds for the bytes that count against the inbox quota of a reader."""
        envelope_max = 2_000
        waiting = [
            each
            for each in self.all()
            if reader in each.readers
            and each.channel != ROOM
            and (reader not in each.delivered or each.rolled_back or reader in each.unread_again)
        ]
        return (
            sum(len(each.file or b"") for each in waiting if each.is_required(reader) and reader not in each.delivered),
            sum(
                len(each.file or b"") * 11 // 10 + envelope_max * (1 + each.duplicates_max)
                for each in waiting
                if reader not in each.deleted
            ),
        )
