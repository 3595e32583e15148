"""A cluster with scheduled and continuous backups, and the steps of losing and restoring it."""
import pathlib
import shutil
from typing import Any

from tests.system.bucket.bucket_case import BucketCase, Finished
from tests.system.bucket.file_bucket_case import FileBucketCase
from tests.system.support.processes import wait_for
from tests.system.support.talking import lines
from tests.system.support.visitors import Visited


class Restoring(FileBucketCase):
    attach = Visited.attach  # which wait_for_pruning needs, and BucketCase.attach hides
    send_attachment = BucketCase.attach

    def start_schedule(self, names: str = "a", in_bucket: bool = False, with_file_bucket: bool = False) -> None:
        """Returns once the location has a full backup."""
        self.open_bucket()
        if not in_bucket:
            self.location = str(self.here / "backups")
            pathlib.Path(self.location).mkdir()
        sections = {"backup": {"location": self.location, "passphrase_file": str(self.key), "continuous_interval_s": 1}}
        if with_file_bucket:
            sections["files"] = {"location": self.location}
        self.found(names, lambda cluster: cluster.settings.update(sections))
        self.wait_for_log("backup_uploaded")
        self.wait_for_log("recovery_record_saved")

    def logged(self, event: str) -> int:
        return sum(node.words().count(event) for node in self.cluster.members)

    def wait_for_log(self, event: str, count: int = 1) -> None:
        wait_for(f"{event} x {count}", lambda: self.logged(event) >= count, 60)

    def listing(self) -> list[dict[str, Any]]:
        return lines(self.signet("backups", self.location, "--passphrase-file", self.key, "--json", check=False))

    def backups(self) -> list[dict[str, Any]]:
        return [each for each in self.listing() if each["kind"] == "backup"]

    def wait_until_safe(self) -> None:
        """Until the location has everything that is in the log now."""
        end = self.cluster.leader().replica()["applied_index"]
        wait_for(f"index {end} at the location", lambda: any(each.get("index", 0) >= end for each in self.listing()))

    def send_safely(self, text: str) -> dict[str, Any]:
        sent = self.send("alice", "bob", text, "--privacy", "off")
        self.wait_until_safe()
        return sent

    def segments(self) -> dict[str, bytes]:
        """By name below the location."""
        if self.location.startswith("s3://"):
            return self.objects("log/")
        root = pathlib.Path(self.location)
        found = (each for each in root.glob("log/**/*") if each.is_file())
        return {str(each.relative_to(root)): each.read_bytes() for each in found}

    def lose_disks(self) -> None:
        """Only the keys survive, so that the clients still trust the nodes."""
        for node in self.cluster.members:
            node.shut_down()
            for each in node.data.iterdir():
                if each.name != "keys":
                    shutil.rmtree(each) if each.is_dir() else each.unlink()

    def try_restore(self, *words: object, source: object = None, node: Any = None) -> Finished:
        node = node or self.node
        target = "--data", node.data, "--name", node.name, "--passphrase-file", self.key
        return self.signet("restore", source or self.location, *target, *words, check=False)

    def restore_all(self, *words: object, source: object = None) -> dict[str, Any]:
        """Loses every disk and restores it. Returns the result of the first node."""
        self.lose_disks()
        results = []
        for node in self.cluster.members:
            done = self.try_restore("--json", *words, source=source, node=node)
            self.assertEqual(done.returncode, 0, done.stderr)
            results.append(lines(done)[-1])
            self.assertIn("verify OK", self.signet("verify", node.data).stdout)
        self.assertEqual(len({each["head"] for each in results}), 1)
        return results[0]

    def start_on_hold(self) -> None:
        for node in self.cluster.members:
            node.stay_on_hold = True
            node.start()
        wait_for("nodes on hold", lambda: all(node.status().get("on_hold") for node in self.cluster.members), 60)

    def go_live(self, *words: object) -> dict[str, Any]:
        if not self.node.running():
            self.start_on_hold()
        result = self.order("cluster", "go-live", "--yes", *words)[-1]
        self.serving(*self.cluster.members)
        return result
