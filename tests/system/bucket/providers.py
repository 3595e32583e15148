"""Buckets for the fake server that follow the rules of one provider. docs/reference/s3.md names the sources."""
import dataclasses
import re
import time

from tests.system.bucket.fake_s3 import Answer, FakeBucket, Request, document, error


class AmazonWithObjectLock(FakeBucket):
    def __init__(self):
        super().__init__()
        self.versioned = True

    def handle(self, request: Request) -> Answer:
        if "object-lock" in request.query:
            return document("ObjectLockConfiguration", ObjectLockEnabled="Enabled")
        if request.method == "PUT" and "content-md5" not in request.headers:
            return error(400, "InvalidRequest")
        if (
            request.method == "DELETE"
            and self.objects.get(request.key, {}).get(request.query.get("versionId")) is not None
        ):
            return error(403, "AccessDenied")
        return super().handle(request)


class R2(FakeBucket):
    def __init__(self):
        super().__init__()
        self.written = {}

    def handle(self, request: Request) -> Answer:
        if {"versions", "versionId"} & set(request.query):
            return error(501, "NotImplemented")
        if request.method == "PUT" and not request.query:
            if time.monotonic() < self.written.get(request.key, 0) + 1:
                return error(429, "TooManyRequests")
            self.written[request.key] = time.monotonic()
        if request.method == "POST" and (upload := self.uploads.get(request.query.get("uploadId"))):
            sizes = [len(part) for _, part in sorted(upload[1].items())]
            if len(set(sizes[:-1])) > 1 or sizes[-1] > sizes[0]:
                return error(400, "InvalidPart")
        return super().handle(request)


class GoogleWithVersions(FakeBucket):
    """It has generations instead of version ids, and ignores the parameters and conditions of Amazon."""

    PARAMETERS = {"generation": "versionId", "marker": "key-marker", "generation-marker": "version-id-marker"}
    ELEMENTS = {
        b"ListVersionsResult": b"ListBucketResult",
        b"VersionId": b"Generation",
        b"NextKeyMarker": b"NextMarker",
    }
    page_keys = 2

    def __init__(self):
        super().__init__()
        self.versioned = True

    def handle(self, request: Request) -> Answer:
        if any(name.startswith("x-goog-") for name in request.headers):
            return error(400, "ExcessHeaderValues")
        if request.method != "GET" and request.method != "DELETE" and "content-length" not in request.headers:
            return error(411, "MissingContentLength")
        query = {
            self.PARAMETERS.get(name, name): text
            for name, text in request.query.items()
            if name not in self.PARAMETERS.values()
        }
        headers = {name: text for name, text in request.headers.items() if name != "if-none-match"}
        answer = super().handle(dataclasses.replace(request, query=query, headers=headers))
        if "versions" in query:
            answer.body = re.sub(b"|".join(self.ELEMENTS), lambda found: self.ELEMENTS[found[0]], answer.body)
        return answer


class B2(FakeBucket):
    def __init__(self):
        super().__init__()
        self.versioned = True

    def handle(self, request: Request) -> Answer:
        return error(501, "NotImplemented") if "if-none-match" in request.headers else super().handle(request)
