"""Signature Version 4 and a minimal S3 client for tests. They share no code with the client under test."""
import hashlib
import hmac
import http.client
import time
import urllib.parse
from xml.etree import ElementTree

KEY_ID, SECRET, REGION = "test-key-id", "test-secret/with+signs", "us-east-1"


def canonical_query(query: dict[str, str]) -> str:
    return urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote)


def authorization(
    method: str, path: str, query: dict[str, str], headers: dict[str, str], key_id: str, secret: str
) -> str:
    """`path` and `query` are not encoded. All of `headers` are signed."""
    names = ";".join(sorted(headers))
    lines = "".join(f"{name}:{headers[name]}\n" for name in sorted(headers))
    parts = [method, urllib.parse.quote(path), canonical_query(query), lines, names, headers["x-amz-content-sha256"]]
    scope = [headers["x-amz-date"][:8], REGION, "s3", "aws4_request"]
    request_hash = hashlib.sha256("\n".join(parts).encode()).hexdigest()
    signature = ("AWS4" + secret).encode()
    for step in [*scope, "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope), request_hash])]:
        signature = hmac.digest(signature, step.encode(), "sha256")
    credential = "/".join([key_id, *scope])
    return f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={names}, Signature={signature.hex()}"


class Bucket:
    """A new bucket on a server on loopback."""

    def __init__(self, port: int, name: str, versioned: bool = False) -> None:
        self.port, self.name, self.versioned = port, name, versioned
        self.request("PUT")
        if versioned:
            enabled = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            self.request("PUT", query={"versioning": ""}, body=enabled)

    def request(self, method: str, key: str = "", query: dict[str, str] | None = None, body: bytes = b"") -> bytes:
        path = f"/{self.name}/{key}" if key else f"/{self.name}"
        headers = {
            "host": f"127.0.0.1:{self.port}",
            "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()),
            "x-amz-content-sha256": hashlib.sha256(body).hexdigest(),
        }
        headers["authorization"] = authorization(method, path, query or {}, headers, KEY_ID, SECRET)
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request(method, f"{urllib.parse.quote(path)}?{canonical_query(query or {})}", body, headers)
            response = connection.getresponse()
            answer = response.read()
        finally:
            connection.close()
        if response.status >= 300:
            raise OSError(f"{method} {path}: {response.status} {answer!r}")
        return answer

    def contents(self) -> dict[tuple[str, str], bytes]:
        """Every stored object by key and version, including versions that a delete marker hides."""
        query = {"versions": ""} if self.versioned else {"list-type": "2"}
        page = ElementTree.fromstring(self.request("GET", query=query))
        assert page.findtext("{*}IsTruncated") == "false"
        found = {}
        for entry in page.findall("{*}Version") + page.findall("{*}Contents"):
            key, version = entry.findtext("{*}Key", ""), entry.findtext("{*}VersionId", "")
            found[key, version] = self.request("GET", key, {"versionId": version} if version else {})
        return found
