#!/usr/bin/env python3
"""A bot without an SDK that runs the Python statements of each message, and answers with the variable `answer`."""
import json
import sys
from typing import Any

print("starting")
if sys.argv[1:] == ["--describe"]:
    print(json.dumps({"name": "plain", "attempts_max": 1}))
    sys.exit()

for line in sys.stdin:
    request = json.loads(line)
    names: dict[str, Any] = {"line": line, "request": request, "answer": "done"}
    try:
        exec(request["message"]["text"], names)
    except (MemoryError, OSError) as error:
        names = {"answer": type(error).__name__}
    print(json.dumps({"id": request["id"], "send": [{"text": str(names["answer"])}]}), flush=True)
