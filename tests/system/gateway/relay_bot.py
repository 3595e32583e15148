"""A bot without an SDK, which returns the result that a message holds. It records all other inputs in its state."""
import json
import sys

if "--describe" in sys.argv:
    print(json.dumps({"name": "relay", "attempts_max": 1, "pause_on_dead_letter": False}))
    sys.exit()
for request in map(json.loads, sys.stdin):
    message = request.get("message", {})
    if message.get("type") == "Result":
        result = json.loads(message["text"])
    else:
        result = {"state": [*(request["state"] or []), message or request.get("mail")]}
    print(json.dumps({"id": request["id"], **result}), flush=True)
