"""Records the whole log of a cluster that prunes it, by reading the nodes continuously before they delete records."""
import contextlib
import json
import subprocess
import threading
from typing import Any

Entry = dict[str, Any]


class LogRecorder:
    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.applied = 0
        self.seen: dict[str, Entry] = {}  # by hash
        self.lock = threading.Lock()
        self.stopped = threading.Event()
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self) -> None:
        while not self.stopped.wait(1):
            # A node may be killed, damaged or removed at any moment.
            with contextlib.suppress(AttributeError, OSError, ValueError, subprocess.SubprocessError):
                self.read(max(self.cluster.running(), key=self.applied_at))

    def applied_at(self, node: Any) -> int:
        """Node.replica would also write to the history, out of order with the main thread."""
        return 0 if node.name in self.cluster.silent else node.status().get("replica", {}).get("applied_index", 0)

    def read(self, node: Any) -> None:
        with self.lock:
            done = node.signet("log", node.data, "--json", "--from", self.applied + 1, check=False, timeout=10)
            for entry in map(json.loads, done.stdout.splitlines()):
                if "hash" not in entry:
                    continue
                if not entry["applied"]:  # nobody knows yet what is accepted of it
                    break
                self.seen[entry["hash"]] = entry
                self.applied = entry["index"]

    def log(self, node: Any) -> list[Entry]:
        """The node's records, with pruned ones filled in by following the hash chain. Unrecorded ones stay missing."""
        self.read(node)
        entries = {each["index"]: each for each in node.log()}
        for index in range(max(entries) - 1, 0, -1):
            if index not in entries and (predecessor := self.seen.get(entries.get(index + 1, {}).get("previous", ""))):
                entries[index] = {**predecessor, "folded": True}
        return [entries[index] for index in sorted(entries)]
