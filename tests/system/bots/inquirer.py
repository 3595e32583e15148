"""A bot without an SDK for the tests of queries and cancellation, so that it can also break the rules.

A message or a tell holds the JSON of the result that its turn returns. "ask" in it makes the turn run a query and reply
with the response. A resumed handler ends, and stores the text of its cause as its state.
"""
import json
import os
import sys
import time

VERSION = "1"
TIMEOUT_MS = 600_000
NAMES = ["state", "rows", "asker", "echo", "version", "setting", "refuse", "result", "crash", "hang"]
MANIFEST = {
    "name": "inquirer",
    "actors": ["cell"],
    "queries": NAMES + [f"cell/{name}" for name in NAMES] + ["cell/only", "cell/named"],
    "open_to_clients": [f"cell/{name}" for name in NAMES],
    "open_to_named_clients": {"cell/named": ["desk"]},
    "turn_timeout_ms": TIMEOUT_MS,
    "attempts_max": 1,
    "pause_on_dead_letter": False,
}


def reply(text: str, kind: str = "answer") -> dict:
    return {"mail": [{"kind": kind, "actor": "", "text": text}]}


def answer(request: dict) -> dict:
    name, text = request["query"], request["mail"].get("text", "")
    if name == "rows" and "ranges" not in request:
        return {"read": {"from": " ", "before": "~", "max": 100}}
    if name == "rows":
        return reply(json.dumps({row["key"]: row["value"] for row in request["ranges"][0]["rows"]}))
    if name == "refuse":
        return reply(text, "refusal")
    if name == "result":
        return {**reply("done"), **json.loads(text)}
    if name == "crash":
        os._exit(3)
    if name == "hang":
        print("hanging", file=sys.stderr, flush=True)
        time.sleep(3600)
    replies = {
        "state": json.dumps(request["state"]),
        "asker": request["mail"].get("about", "nobody"),
        "version": VERSION,
        "setting": request.get("config", {}).get(text, "unset"),
    }
    return reply(replies.get(name, f"{request.get('actor', '')} {text}".lstrip()))


def run_turn(request: dict) -> dict:
    cause = request.get("message") or request.get("mail") or request["timer"]
    if request.get("journal") and "message" not in request:
        return {"journal": "end", "state": cause.get("text", "")}
    result = json.loads(cause.get("text", "{}"))
    if "ask" not in result:
        return result
    if "outside" in request:
        return {"outside": request["outside"], "send": [{"text": request["outside"][0]["answer"]}]}
    actor, name, text = result["ask"]
    headers = {"name": name, "about": request["user"]}
    url = f"signet:query/{actor}"
    return {
        "http": {"name": "signet:query/0", "key": "", "url": url, "method": "POST", "headers": headers, "text": text}
    }


if __name__ == "__main__":
    if "--describe" in sys.argv:
        print(json.dumps(MANIFEST))
    else:
        for each in map(json.loads, sys.stdin):
            print(json.dumps({"id": each["id"], **(answer(each) if "query" in each else run_turn(each))}), flush=True)
