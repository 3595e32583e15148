"""Orders that are used only over HTTP: a signed webhook pays, a callback approves a refund, and a report streams progress.

It needs the settings `webhook_secret` and `callback_url`, and a client with the name `shop`.
docs/bots/actors-http.md shows the requests.
"""
import hmac

from signet_bot import HOUR_MS, Bot, CallFailed, Context

bot = Bot("orders")
payments = bot.actor_kind("payments", open_to_clients=["Event"])  # its handler checks the provider's signature
order = bot.actor_kind("order", open_to_clients={"Refund": ["shop"], "Report": ["shop"], "status": ["shop"]})


@payments.on("Event", attempts=1)
def take_event(c: Context) -> None:
    expected = "sha256=" + hmac.new(c.config("webhook_secret").encode(), c.body, "sha256").hexdigest()
    c.validate(hmac.compare_digest(expected.encode(), c.header("X-Signature").encode()), "The signature is wrong.")
    event, seen = c.object(), c.table("seen")
    if not seen.find(event["id"]):  # providers deliver an event again when they miss the response
        seen.put(event["id"], True)
        c.tell("order", event["order"], event["amount"], type="Paid")


@order.on("Paid")
def add_payment(c: Context) -> None:
    c.state = (c.state or 0) + c.object()


@order.on_query("status")
def show_status(c: Context) -> None:
    c.reply_object("Status", {"paid": c.state or 0})


@order.on("Refund")
async def refund(c: Context) -> None:
    c.validate(c.state, "Nothing was paid.")
    c.reply(c.callback("Decide", 72 * HOUR_MS))  # a real shop would mail it to a manager in a step
    try:
        decision = await c.timeout(c.signal("Decide"), 72 * HOUR_MS)
    except CallFailed:
        return
    if isinstance(decision, dict) and decision.get("approve") == "yes":
        c.state = 0


@order.on("Report")
async def report(c: Context) -> None:
    def write(key: str) -> str:
        for page in 1, 2, 3:
            c.progress(f"page {page}")
        return "The report has 3 pages."

    c.reply(await c.run("write report", write))


if __name__ == "__main__":
    bot.run()
