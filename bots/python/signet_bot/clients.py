"""The types and queries that a kind opens to clients. The node enforces them."""
from __future__ import annotations

from typing import Iterable, Mapping, Union

OpenToClients = Union[Iterable[str], Mapping[str, Iterable[str]]]
EVERYBODY = "*"


def _as_set(names: Iterable[str]) -> set[str]:
    if not isinstance(names, Iterable):
        raise TypeError(
            'open_to_clients lists types and queries, as in ["Pay", "status"], or names the clients of each, as in '
            '{"Apply": ["*"], "Review": ["desk"]}'
        )
    return {names} if isinstance(names, str) else set(names)


class ClientAccess:
    """`open` is for everybody, and `named` has the names of the clients for each other entry."""

    def __init__(self, declared: OpenToClients) -> None:
        if not isinstance(declared, Mapping):
            declared = dict.fromkeys(_as_set(declared), EVERYBODY)
        clients = {entry: _as_set(names) for entry, names in declared.items()}
        self.open = {entry for entry, names in clients.items() if names == {EVERYBODY}}
        self.named = {entry: names for entry, names in clients.items() if entry not in self.open}

    def merge(self, other: ClientAccess) -> None:
        self.open |= other.open
        for entry, names in other.named.items():
            self.named.setdefault(entry, set()).update(names)
