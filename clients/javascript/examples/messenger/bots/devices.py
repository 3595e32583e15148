"""Remembers the kind of each of a person's devices, and when it was first seen, so that the person can tell them apart.

Send "Describe" with {"key", "kind"}. The query "describe" takes keys, separated by spaces, and replies with a JSON object that has
{"kind", "first_seen_ms"} for each known one. The rows belong to the person's conversation, so no other client can read them.
"""
import json
import re

from signet_bot import Bot, Context

DEVICES_MAX = 15
KEY = "[0-9a-f]{64}"

bot = Bot("devices")


@bot.on("Describe")
def remember(c: Context) -> None:
    fields = c.object()
    c.validate(isinstance(fields, dict), "That is not a description of a device.")
    key, kind = str(fields.get("key")), str(fields.get("kind"))
    c.validate(bool(re.fullmatch(KEY, key)) and len(kind) <= 60, "That is not a description of a device.")
    devices = c.table("devices")
    # The first description stays, so a stolen device cannot make itself look older or rename the others.
    if devices.find(key) is None:
        devices.put(key, {"kind": kind, "first_seen_ms": c.now_ms}, about=c.user)


@bot.on_query("describe")
def describe(c: Context) -> None:
    rows = {key: c.table("devices").find(key) for key in re.findall(KEY, c.text)[:DEVICES_MAX]}
    c.reply(json.dumps({key: row for key, row in rows.items() if row}))


if __name__ == "__main__":
    bot.run()
