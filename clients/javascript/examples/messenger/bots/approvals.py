"""Asks a colleague for an approval, and waits three days for the decision. Each request is an actor."""
import json
import re
from typing import Any

from signet_bot import HOUR_MS, Bot, CallFailed, Context

bot = Bot("approvals")
request = bot.actor_kind("request")


def fields_of(c: Context) -> dict[str, Any]:
    try:
        fields = json.loads(c.text)
    except ValueError:
        fields = None
    c.validate(
        isinstance(fields, dict) and bool(re.fullmatch("[0-9a-f-]{36}", str(fields.get("id")))),
        "That is not a request.",
    )
    return fields


@bot.on("Request")
def submit(c: Context) -> None:
    fields = fields_of(c)
    approver, text = str(fields.get("approver")), str(fields.get("text"))
    c.validate(bool(re.fullmatch("[0-9a-f]{64}", approver)) and approver != c.user, "Choose a colleague to ask.")
    c.validate(len(text) <= 2000, "A request has at most 2,000 characters.")
    # The key includes the approver, so nobody else's decision reaches this actor.
    c.tell(
        "request",
        f"{approver}-{fields['id']}",
        {"id": fields["id"], "approver": approver, "text": text},
        type="Request",
    )


@bot.on("Decide")
def decide(c: Context) -> None:
    fields = fields_of(c)
    c.tell("request", f"{c.user}-{fields['id']}", {"approve": fields.get("approve") is True}, type="Decide")


@request.on("Request")
async def wait_for_decision(c: Context) -> None:
    fields = json.loads(c.text)
    c.send(fields["approver"], json.dumps({**fields, "requester": c.user}), type="Approval")
    try:
        decision = await c.timeout(c.signal("Decide"), 72 * HOUR_MS)
        result = "approved" if decision["approve"] else "rejected"
    except CallFailed:
        result = "not answered in time"
    c.reply(json.dumps({**fields, "result": result}), type="Result")


request.on("Decide")(lambda c: c.reply("This request is no longer waiting for a decision."))

if __name__ == "__main__":
    bot.run()
