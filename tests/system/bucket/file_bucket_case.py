"""A test whose cluster keeps its files in a bucket."""
from typing import Any

from tests.system.bucket.bucket_case import BucketCase, wait_for

from tests.system.client.signet_client.client import DESKS, ROLES
from tests.system.files.filing import Filing, on_disk
from tests.system.support.cluster import Cluster


class FileBucketCase(BucketCase, Filing):
    def person(self, at: Any = None, again: Any = None) -> Any:
        """BucketCase.attach sends a file, and hides the method that logs in."""
        client = Filing.attach(self, at or self.node, again and again.identity, ROLES + DESKS)
        client.who = client.identity.permalink
        return client

    def settings(self, cache_bytes: int = 0, **storage: int) -> dict[str, object]:
        files = {"files.location": self.location, "files.cache_bytes": cache_bytes}
        return files | {f"storage.{key}": number for key, number in storage.items()}

    def start_in_bucket(self, cache_bytes: int = 0, **storage: int) -> None:
        self.node = self.new_node(self.settings(cache_bytes, **storage)).start()
        self.signet = self.node.signet
        self.wait_for_bucket(cause="")

    def start_with_people(self, cache_bytes: int = 0, **storage: int) -> tuple[Any, Any]:
        self.start_in_bucket(cache_bytes, **storage)
        return self.person(), self.person()

    def found_with(self, files: dict[str, object], **storage: int) -> list[Any]:
        """Three nodes with these keys in the section [files]."""

        def configure(cluster: Cluster) -> None:
            cluster.settings["files"] = files

        return self.found("abc", configure, **storage)

    def bucket_status(self, node: Any = None) -> dict[str, Any]:
        return (node or self.node).status().get("files", {}).get("bucket", {})

    def wait_for_bucket(self, node: Any = None, **fields: object) -> None:
        wait_for(f"the bucket status {fields}", lambda: fields.items() <= self.bucket_status(node).items(), 120)

    def wait_for_eviction(self, *nodes: Any) -> None:
        wait_for("empty caches", lambda: not any(map(on_disk, nodes or [self.node])))

    def objects(self, directory: str = "files/") -> dict[str, bytes]:
        """The test's own reads fail while the node deletes, so they are repeated."""

        def read() -> list[dict[str, bytes]]:
            try:
                return [self.stored(directory)]
            except OSError:
                return []

        return wait_for("the objects", read)[0]

    def check_files(self, node: Any = None) -> Any:
        return self.signet("cluster", "files", "--data", (node or self.node).data, check=False)
