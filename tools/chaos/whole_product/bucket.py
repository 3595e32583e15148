"""The S3 server of a seed in bucket mode. It runs in this process, watches every write, and fails on demand."""
import collections.abc
import contextlib
import os
import random
import threading
import typing

from tools.chaos import sandbox

from .model import TOKEN, Finding

from tests.system.bucket.fake_s3 import Answer, FakeBucket, FakeS3, Request, error
from tests.system.bucket.s3_protocol import KEY_ID, SECRET

NAME, FILES_PREFIX = "product", "site/"
COPY_KEY_ID = "key-of-the-copy"  # it may write, so that the server sees what a restored copy attempts
CACHE_BYTES = (0, 400_000, 400_000, 2_000_000)
OUTAGES = ("overloaded", "denied", "stalled")  # no request has an effect
FAULTS = (*OUTAGES, "answers_lost")


class Bucket:
    def __init__(self, rng: random.Random, findings: list[Finding]) -> None:
        self.findings = findings
        self.files_location = f"s3://{NAME}/{FILES_PREFIX}"
        self.backup_location = rng.choice((self.files_location, f"s3://{NAME}/backups of the site/"))
        self.cache_bytes = rng.choice(CACHE_BYTES)
        self.written: set[str] = set()  # every key, also of objects that have been deleted since
        self.fault = ""
        self.failed_requests = 0
        self.is_healthy = threading.Event()
        self.contents = FakeBucket()
        self.contents.versioned = rng.random() < 0.4
        address = sandbox.HUB if sandbox.has_namespaces() else "127.0.0.1"
        self.server = FakeS3(address)
        self.server.buckets[NAME] = self.contents
        self.server.secrets[COPY_KEY_ID] = SECRET
        self.server.intercept = self.intercept
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            del os.environ[name]
        os.environ["AWS_ENDPOINT_URL"] = f"http://{address}:{self.server.server_port}"
        os.environ |= {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}

    def settings(self) -> dict[str, typing.Any]:
        return {"files": {"location": self.files_location, "cache_bytes": self.cache_bytes}}

    def file_objects(self) -> set[str]:
        """The names of the file bodies that can be downloaded, including those that a delete marker hides."""
        with self.server.lock:
            return {
                key
                for key, versions in self.contents.objects.items()
                if key.startswith(f"{FILES_PREFIX}files/") and any(each is not None for each in versions.values())
            }

    def current_objects(self) -> set[str]:
        """Those of the newest epoch. After a takeover, the older ones are kept for longer than any run."""
        with self.server.lock:
            owners = [key for key in self.contents.objects if key.startswith(f"{FILES_PREFIX}owner/")]
        epoch = max((int(key.rpartition("/")[2]) for key in owners), default=0)
        return {name for name in self.file_objects() if int(name.split("-")[-2]) >= epoch}

    def leave_marker(self, location: str) -> None:
        """As a backup does that is killed."""
        prefix = location.removeprefix(f"s3://{NAME}/")
        with self.server.lock:
            self.contents.store(f"{prefix}pending/00000001-20200101T000000Z-0123456789abcdef", b"")

    @contextlib.contextmanager
    def failing(self, fault: str) -> collections.abc.Iterator[None]:
        self.is_healthy.clear()
        self.fault, self.failed_requests = fault, 0
        try:
            yield
        finally:
            self.fault = ""
            self.is_healthy.set()

    def intercept(self, request: Request) -> Answer | None:
        if request.method != "GET":
            self.check_write(request)
        if not (fault := self.fault) or fault == "answers_lost" and random.random() < 0.5:
            return None
        self.failed_requests += 1
        if fault == "stalled":  # the request takes effect late, when its client may have given up
            self.is_healthy.wait()
            return None
        if fault == "answers_lost":
            self.server.answer(request)
            return error(500, "InternalError")
        return error(403, "AccessDenied") if fault == "denied" else error(503, "SlowDown")

    def check_write(self, request: Request) -> None:
        """A token is the marker text: every message, file and file name contains one."""
        self.written.add(request.key)
        if f"Credential={COPY_KEY_ID}/" in request.headers["authorization"]:
            self.findings.append(Finding("copy-writes", f"a restored copy has sent {request.method} {request.key}"))
        if token := TOKEN.search(f"{request.key} {request.headers} {request.body.decode('latin-1')}"):
            self.findings.append(Finding("plaintext-in-bucket", f"{request.key} contains {token[0]}"))
