"""The part of a fixture that is in a bucket. It has a node of its own, so that the other tests need no S3 server."""
import pathlib
import shutil

from tests.system.bucket.fake_s3 import FakeS3
from tests.system.bucket.s3_protocol import KEY_ID, SECRET, Bucket
from tests.system.released.installation import SOURCE, Installation, Json
from tests.system.support.processes import wait_for

LOCATION = "s3://released/signet"
FILE = bytes(reversed(range(256))) * 4


def new_node(server: FakeS3) -> tuple[Installation, Bucket]:
    """A node that keeps no file on its disk, and an empty bucket."""
    node = Installation({"files.location": LOCATION, "files.cache_bytes": 0})
    node.variables |= {
        "AWS_ENDPOINT_URL": f"http://127.0.0.1:{server.server_port}",
        "AWS_ACCESS_KEY_ID": KEY_ID,
        "AWS_SECRET_ACCESS_KEY": SECRET,
    }
    return node, Bucket(server.server_port, "released")


def upload_objects(node: Installation, bucket: Bucket) -> None:
    objects = node.directory / "objects"
    for each in filter(pathlib.Path.is_file, objects.rglob("*")):
        bucket.request("PUT", str(each.relative_to(objects)), body=each.read_bytes())


def write_recovery_directory(node: Installation, directory: pathlib.Path) -> None:
    directory.mkdir(parents=True)
    lines = (SOURCE / "cluster.conf").read_text().splitlines(keepends=True)
    (node.directory / "short.conf").write_text("".join(line for line in lines if not line.startswith("#")))
    node.order("backup", directory, "--passphrase-file", "key", "--config", "short.conf")


def write_bucket(into: pathlib.Path, level: int) -> Json:
    """Returns the state hashes of the store and of the backup."""
    with FakeS3() as server:
        node, bucket = new_node(server)
        with node:
            node.start()
            wait_for("the bucket", lambda: node.status().get("files", {}).get("bucket", {}).get("cause") == "")
            node.add_person("alice")
            (node.directory / "file").write_bytes(FILE)
            sent = node.send("alice", "alice", "--privacy", "off", "--file", "file")
            node.talk("seal", sent["index"], "--as", "alice", "--wait", 20)
            node.signet("encryption", "new-key", "key")
            node.order("backup", LOCATION, "--passphrase-file", "key", "--with-keys")
            node.order("archive", LOCATION, "--passphrase-file", "key")
            if level >= 4:
                write_recovery_directory(node, into / "backups")
            wait_for("an empty cache", lambda: not any(node.data.glob("files/*")))
            node.stop()
            node.signet("restore", LOCATION, "--data", "restored", "--passphrase-file", "key")
            hashes = {store: node.verified(store)["state_hash"] for store in ("data", "restored")}
            for (key, _), content in bucket.contents().items():
                (into / "objects" / key).parent.mkdir(parents=True, exist_ok=True)
                (into / "objects" / key).write_bytes(content)
            for name in ("data", "home", "key"):
                shutil.move(node.directory / name, into)
            return hashes
