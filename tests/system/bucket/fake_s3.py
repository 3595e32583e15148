"""An S3 server in memory, by default on loopback. It verifies every signature, and a test can replace any of its answers."""
import base64
import dataclasses
import hashlib
import http.server
import itertools
import re
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from tests.system.bucket.s3_protocol import KEY_ID, SECRET, authorization

PAGE_KEYS, PART_BYTES_MIN = 1000, 5 << 20


@dataclasses.dataclass
class Request:
    method: str
    bucket: str
    key: str
    query: dict[str, str]
    headers: dict[str, str]
    body: bytes


@dataclasses.dataclass
class Answer:
    status: int = 200
    body: bytes = b""
    headers: dict[str, str] = dataclasses.field(default_factory=dict)
    truncated: bool = False  # the connection closes in the middle of the body


def element(name: str, *children: str, **fields: object) -> str:
    inner = "".join(f"<{field}>{escape(str(text))}</{field}>" for field, text in fields.items())
    return f"<{name}>{inner}{''.join(children)}</{name}>"


def document(name: str, *children: str, **fields: object) -> Answer:
    return Answer(200, ('<?xml version="1.0" encoding="UTF-8"?>' + element(name, *children, **fields)).encode())


def error(status: int, code: str, message: str = "") -> Answer:
    return Answer(status, document("Error", Code=code, Message=message).body)


class FakeBucket:
    page_keys = 0  # 0: PAGE_KEYS

    def __init__(self) -> None:
        self.versioned = False
        self.objects: dict[str, dict[str, bytes | None]] = {}  # versions, oldest first; None is a delete marker
        self.modified: dict[str, str] = {}
        self.uploads: dict[str, tuple[str, dict[int, bytes]]] = {}
        self.ids = (f"id+{number:08}" for number in itertools.count())

    def newest(self, key: str) -> bytes | None:
        return next(reversed(self.objects.get(key, {}).values()), None)

    def store(self, key: str, content: bytes | None) -> None:
        self.objects.setdefault(key, {})[next(self.ids) if self.versioned else "null"] = content
        self.modified[key] = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime())

    def handle(self, request: Request) -> Answer:
        if not request.key:
            return self.handle_bucket(request)
        if "uploads" in request.query or "uploadId" in request.query:
            return self.handle_upload(request)
        version = request.query.get("versionId")
        if request.method == "GET":
            content = self.objects.get(request.key, {}).get(version) if version else self.newest(request.key)
            return error(404, "NoSuchKey") if content is None else self.read(content, request.headers.get("range"))
        if request.method == "PUT":
            if "if-none-match" in request.headers and self.newest(request.key) is not None:
                return error(412, "PreconditionFailed")
            self.store(request.key, request.body)
            return Answer()
        if self.versioned and not version:
            self.store(request.key, None)
        else:
            self.objects.get(request.key, {}).pop(version or "null", None)
        return Answer(204)

    def read(self, content: bytes, wanted: str | None) -> Answer:
        if not wanted:
            return Answer(200, content)
        first, last = map(int, re.findall(r"\d+", wanted))
        if not (part := content[first : last + 1]):
            return error(416, "InvalidRange")
        return Answer(206, part, {"Content-Range": f"bytes {first}-{first + len(part) - 1}/{len(content)}"})

    def handle_upload(self, request: Request) -> Answer:
        if "uploads" in request.query:
            self.uploads[upload := next(self.ids)] = (request.key, {})
            return document("InitiateMultipartUploadResult", UploadId=upload)
        if (upload := request.query["uploadId"]) not in self.uploads:
            return error(404, "NoSuchUpload")
        parts = self.uploads[upload][1]
        if request.method == "PUT":
            parts[int(request.query["partNumber"])] = request.body
            return Answer(headers={"ETag": f'"part-{request.query["partNumber"]}"'})
        del self.uploads[upload]
        if request.method == "DELETE":
            return Answer(204)
        named = [(each.findtext("PartNumber"), each.findtext("ETag")) for each in ElementTree.fromstring(request.body)]
        if named != [(str(number), f'"part-{number}"') for number in sorted(parts)]:
            return error(400, "InvalidPart")
        contents = [parts[number] for number in sorted(parts)]
        if any(len(each) < PART_BYTES_MIN for each in contents[:-1]):
            return error(400, "EntityTooSmall")
        self.store(request.key, b"".join(contents))
        return document("CompleteMultipartUploadResult")

    def handle_bucket(self, request: Request) -> Answer:
        if request.method == "PUT":
            self.versioned = b"Enabled" in request.body
            return Answer()
        if "versioning" in request.query:
            return document("VersioningConfiguration", **({"Status": "Enabled"} if self.versioned else {}))
        if "object-lock" in request.query:
            return error(404, "ObjectLockConfigurationNotFoundError")
        return self.listing(request.query)

    def listing(self, query: dict[str, str]) -> Answer:
        encoding = query.get("encoding-type", "")
        encode: Callable[[str], str] = urllib.parse.quote_plus if encoding else str
        prefix, versions = query.get("prefix", ""), "versions" in query
        if "uploads" in query:
            found = [(key, upload) for upload, (key, _) in self.uploads.items() if key.startswith(prefix)]
            entries = [element("Upload", Key=encode(key), UploadId=upload) for key, upload in found]
            return document("ListMultipartUploadsResult", *entries, EncodingType=encoding)
        after = (query.get("key-marker", query.get("continuation-token", "")), query.get("version-id-marker", ""))
        rows = [
            (key, version, content)
            for key in sorted(self.objects)
            for version, content in (self.objects[key].items() if versions else [("", self.newest(key))])
            if key.startswith(prefix) and (key, version) > after and (versions or content is not None)
        ]
        page_keys = self.page_keys or PAGE_KEYS
        entries = [
            element("DeleteMarker", Key=encode(key), VersionId=version)
            if content is None
            else element(
                "Version" if versions else "Contents",
                Key=encode(key),
                VersionId=version,
                Size=len(content),
                LastModified=self.modified.get(key, ""),
            )
            for key, version, content in rows[:page_keys]
        ]
        fields = {"EncodingType": encoding, "IsTruncated": str(len(rows) > page_keys).lower()}
        if len(rows) > page_keys:
            key, version, _ = rows[page_keys - 1]
            fields |= {"NextContinuationToken": key, "NextKeyMarker": encode(key), "NextVersionIdMarker": version}
        return document("ListVersionsResult" if versions else "ListBucketResult", *entries, **fields)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: "FakeS3"

    def serve(self) -> None:
        path, _, query = self.path.partition("?")
        path = urllib.parse.unquote(path)
        headers = {name.lower(): text for name, text in self.headers.items()}
        hosted, is_virtual, _ = headers["host"].partition(".localhost:")
        bucket, _, key = (hosted + path if is_virtual else path[1:]).partition("/")
        body = self.rfile.read(int(headers.get("content-length", 0)))
        if len(body) < int(headers.get("content-length", 0)):
            raise ConnectionError
        request = Request(self.command, bucket, key, dict(urllib.parse.parse_qsl(query, True)), headers, body)
        answer = self.server.refusal(request, path) or self.server.intercept(request) or self.server.answer(request)
        self.send_response(answer.status)
        for name, text in {"Content-Length": str(len(answer.body)), **answer.headers}.items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(answer.body[: len(answer.body) // 2] if answer.truncated else answer.body)
        self.close_connection = answer.truncated

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def handle(self) -> None:
        try:
            super().handle()
        except (ConnectionError, ssl.SSLError):
            pass  # tests interrupt their clients

    def date_time_string(self, timestamp: float | None = None) -> str:
        return super().date_time_string(time.time() + self.server.clock_ahead_s)

    def log_message(self, format: str, *args: object) -> None:
        pass


class FakeS3(http.server.ThreadingHTTPServer):
    """`intercept` sees each authentic request first, and may return the answer to it."""

    request_queue_size = 128

    def __init__(self, address: str = "127.0.0.1") -> None:
        super().__init__((address, 0), Handler)
        self.buckets: dict[str, FakeBucket] = {}
        self.secrets = {KEY_ID: SECRET}
        self.clock_ahead_s = 0
        self.intercept: Callable[[Request], Answer | None] = lambda request: None
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *ignored: object) -> None:
        self.shutdown()
        self.server_close()

    def refusal(self, request: Request, path: str) -> Answer | None:
        given = request.headers["authorization"]
        key_id, names = re.findall(r"Credential=(.*?)/.*SignedHeaders=(.*?),", given)[0]
        required = {"host", *(name for name in request.headers if name.startswith("x-amz-"))}
        signed = {name: request.headers[name] for name in {*names.split(";"), *required}}
        if given != authorization(request.method, path, request.query, signed, key_id, self.secrets.get(key_id, "")):
            return error(403, "SignatureDoesNotMatch", str(signed))
        if signed["x-amz-content-sha256"] != hashlib.sha256(request.body).hexdigest():
            return error(400, "XAmzContentSHA256Mismatch")
        if (md5 := signed.get("content-md5")) and base64.b64decode(md5) != hashlib.md5(request.body).digest():
            return error(400, "BadDigest")
        return error(403, "RequestTimeTooSkewed") if abs(self.clock_ahead_s) > 900 else None

    def answer(self, request: Request) -> Answer:
        with self.lock:
            if request.method == "PUT" and not request.key:
                self.buckets.setdefault(request.bucket, FakeBucket())
            bucket = self.buckets.get(request.bucket)
            return bucket.handle(request) if bucket else error(404, "NoSuchBucket")
