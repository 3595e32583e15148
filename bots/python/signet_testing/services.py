"""HTTP requests to the fake services of a test, with the node's rules for redirects, outages and size."""
from __future__ import annotations

import itertools
import re
import urllib.parse
from typing import Any, Callable

from signet_bot.protocol import write_bytes

from .limits import KIB, check_request
from .records import Json

Services = dict[str, Callable[[Json], Any]]
RESPONSE_BYTES_MAX, REDIRECTS_MAX = 64 * KIB, 5


def record_response(name: str, status: int, headers: dict[str, str], body: bytes) -> Json:
    head = f"{status}\n" + "".join(f"{key}:{text}\n" for key, text in headers.items()) + "\n"
    return {"name": name, **write_bytes(head.encode() + body, "answer")}


def fetch_together(services: Services, requests: list[Json], first: bool, outside: list[Json]) -> Json | None:
    """Sends every request and adds the responses, or the `first` one, to `outside`. Returns the failure of the turn, if any."""
    recorded = list(outside)
    failures = [failure for each in requests if (failure := _fetch(services, each, recorded))]
    added = recorded[len(outside) :]
    if first and len(failures) < len(requests):
        outside.append(next(each for each in added if not each["name"].startswith("signet:")))
        return None
    outside += added
    return failures[0] if failures else None


def _fetch(services: Services, asked: Json, outside: list[Json]) -> Json | None:
    """Adds the response to `outside`, or returns the error and what it changes in the retry policy."""
    name = asked["name"]
    if name not in services:
        raise AssertionError(f"the test environment makes no real requests: set services[{name!r}]")
    for each in outside:
        if re.fullmatch("signet:rejected(-safe)?/" + re.escape(name), each["name"]):
            return {"error": each["answer"], "attempts": 1}
    if error := check_request(asked):
        return {"error": error}
    for redirects in itertools.count():
        try:
            status, body, headers = services[name](asked)
            if status in (429, 502, 503, 504):
                raise OSError(status)
        except OSError as why:
            return {"error": repr(why), "outage": name}
        headers = {key.lower(): text for key, text in headers.items()}
        if len(body) > RESPONSE_BYTES_MAX:
            error = f"the service answers with more than {RESPONSE_BYTES_MAX} bytes"
            break
        if status not in (301, 302, 303, 307, 308) or "location" not in headers:
            outside.append(record_response(name, status, headers, body))
            return None
        asked = _redirect(asked, status, headers["location"])
        if redirects == REDIRECTS_MAX:
            error = f"the service redirects more than {REDIRECTS_MAX} times"
            break
    # The service has acted, so no later attempt sends the request again.
    outside.append({"name": f"signet:rejected{'-safe' * (asked['method'] in ('GET', 'HEAD'))}/{name}", "answer": error})
    return {"error": error, "attempts": 1}


def _redirect(asked: Json, status: int, location: str) -> Json:
    asked = {**asked, "url": urllib.parse.urljoin(asked["url"], location)}
    if status == 303 and asked["method"] != "HEAD" or status < 303 and asked["method"] == "POST":
        return {**{key: value for key, value in asked.items() if key != "base64"}, "method": "GET", "text": ""}
    return asked
