"""The time, random numbers and UUIDs that a handler which can wait gets in place of the system's."""
from __future__ import annotations

import hashlib
import random
import uuid

from .execution import Execution

GREGORIAN_TO_UNIX_100_NS = 0x01B21DD213814000  # RFC 4122, section 4.1.4
MULTICAST_BIT = 1 << 40  # marks a node that is not a real address


class TurnSources:
    """Each kind of value has its own stream, and none of them uses c.random or reveals the seed."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._generator: random.Random | None = None

    @property
    def is_in_effect(self) -> bool:
        """Effects see the real values."""
        return self._execution.turn.is_in_effect

    def now_ms(self) -> int:
        return self._execution.turn.request["now_ms"]

    def generator(self) -> random.Random:
        """It lasts for the invocation, so that random.seed() also applies after a wait."""
        self._generator = self._generator or random.Random(self.derive("random"))
        self._execution.turn.shared_generator = self._generator
        return self._generator

    def uuid4(self) -> uuid.UUID:
        return uuid.UUID(bytes=self.derive("uuid")[:16], version=4)

    def uuid1(self, node: int | None = None, clock_seq: int | None = None) -> uuid.UUID:
        drawn = self.derive("uuid")
        ticks = self.now_ms() * 10_000 + int.from_bytes(drawn[:4], "big") % 10_000 + GREGORIAN_TO_UNIX_100_NS
        if node is None:
            node = int.from_bytes(drawn[4:10], "big") | MULTICAST_BIT
        if clock_seq is None:
            clock_seq = int.from_bytes(drawn[10:12], "big")
        time_fields = ticks & 0xFFFFFFFF, ticks >> 32 & 0xFFFF, ticks >> 48 & 0x0FFF
        return uuid.UUID(fields=(*time_fields, clock_seq >> 8 & 0x3F, clock_seq & 0xFF, node), version=1)

    def derive(self, stream: str) -> bytes:
        """The next value of a stream: a hash of its position, with the seed of the turn as the key."""
        turn = self._execution.turn
        position = turn.derived[stream] = turn.derived.get(stream, 0) + 1
        key = bytes.fromhex(turn.request["seed"])
        return hashlib.blake2b(f"{stream} {position}".encode(), key=key, digest_size=32).digest()
