"""The whole log of a cluster that folds it: read from the nodes all the time, before they let it go."""
import contextlib
import json
import subprocess
import threading
from typing import Any

Entry = dict[str, Any]


class Chronicle:
    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.applied = 0
        self.seen: dict[str, Entry] = {}  # by hash
        self.lock = threading.Lock()
        self.over = threading.Event()
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self) -> None:
        while not self.over.wait(0.5):
            for node in self.cluster.nodes:
                with contextlib.suppress(
                    AttributeError, OSError, ValueError, subprocess.SubprocessError
                ):  # it is being killed, or damaged
                    if node.running():
                        self.read(node)

    def read(self, node: Any) -> None:
        with self.lock:
            said = node.signet("log", node.data, "--json", "--from", self.applied + 1, check=False, timeout=10)
            for entry in map(json.loads, said.stdout.splitlines()):
                if "hash" not in entry:
                    continue
                if not entry["applied"]:  # nobody knows yet what is accepted of it
                    break
                self.seen[entry["hash"]] = entry
                self.applied = entry["index"]

    def log(self, node: Any) -> list[Entry]:
        """What the node holds, and between its records those that they name. A gap stays a gap."""
        self.read(node)
        entries = {each["index"]: each for each in node.log()}
        for index in range(max(entries) - 1, 0, -1):
            if index not in entries and (named := self.seen.get(entries.get(index + 1, {}).get("previous", ""))):
                entries[index] = {**named, "folded": True}
        return [entries[index] for index in sorted(entries)]
