"""The suspended handlers that the node has asked this process to keep."""
from __future__ import annotations

import threading

from .invocation import Invocation
from .protocol import Json


class Slot:
    """The place of a key while one request uses it. If the node has dropped or reused the key since, nobody reads it."""

    __slots__ = "key", "invocation"

    def __init__(self, key: int) -> None:
        self.key = key
        self.invocation: Invocation | None = None

    def keep(self, invocation: Invocation) -> None:
        assert invocation.execution.waits.suspension
        self.invocation = invocation


class HandlerCache:
    """Invariant: a handler is in no slot while a thread advances it, so no other request can find it."""

    def __init__(self) -> None:
        self._slots: dict[int, Slot] = {}
        self._lock = threading.Lock()  # no handler is closed while it is held, because that runs its code

    def take(self, order: Json) -> tuple[Slot, Invocation | None]:
        """`order` is the field "cache" of a request."""
        slot = Slot(order["key"])
        with self._lock:
            dropped = [self._slots.pop(key, None) for key in order["drop"]] if order["drop"] else None
            earlier = self._slots.get(slot.key)
            self._slots[slot.key] = slot
        del dropped
        return slot, earlier.invocation if earlier else None

    def take_if_kept(self, key: int, invocation: Invocation) -> Slot | None:
        with self._lock:
            if key not in self._slots or self._slots[key].invocation is not invocation:
                return None
            slot = self._slots[key] = Slot(key)
            return slot

    def release(self, slot: Slot) -> None:
        """Ends the use of a slot."""
        if slot.invocation is None:
            with self._lock:
                if self._slots.get(slot.key) is slot:
                    del self._slots[slot.key]
