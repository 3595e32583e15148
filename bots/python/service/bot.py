"""A shop behind HTTP: an actor keeps the stock of each item, and a workflow places each order."""
from signet_bot import Bot, CallFailed, Context

INITIAL_STOCK = 10

bot = Bot("greeter", version="1")
# Only clients with the name "backend" reach these types and queries. `signet bot run` gives that name to its account.
stock = bot.actor_kind("stock", open_to_clients={"count": ["backend"]})
order = bot.actor_kind("order", open_to_clients={"Place": ["backend"], "status": ["backend"]})


def count_of(c: Context) -> int:
    return INITIAL_STOCK if c.state is None else c.state


@stock.on("Change")
def change_stock(c: Context) -> None:
    """An actor handles one call at a time, so nothing is sold twice."""
    c.state = count_of(c) + c.object()
    c.validate(c.state >= 0, "There are not enough in stock.")


@stock.on_query("count")
def show_count(c: Context) -> None:
    c.reply_object("Count", {"count": count_of(c)})


def charge(amount: int, key: str) -> str:
    """Call your payment provider here, with `key` as the idempotency key. Raise CallFailed if it declines."""
    return f"receipt-{key[:8]}"


@order.on("Place")
async def place(c: Context) -> None:
    """Each await is durable: after a crash, the workflow continues where it was."""
    wanted = c.object()
    c.validate(isinstance(wanted, dict), 'Send an object, such as {"item": "tea", "count": 2}.')
    item, count = str(wanted.get("item", "1")), wanted.get("count", 1)
    c.validate(isinstance(count, int) and count > 0, "The count must be a positive whole number.")
    c.validate(c.state is None, "This order exists; use another key.")
    await c.call("stock", item, -count, type="Change")
    try:
        receipt = await c.run("charge", lambda key: charge(count, key))
    except CallFailed:
        c.tell("stock", item, count, type="Change")
        c.refuse("The payment was declined.")
    c.state = {"item": item, "count": count, "receipt": receipt}
    c.reply_object("Order", c.state)


@order.on_query("status")
def show_status(c: Context) -> None:
    c.reply_object("Status", {"paid": c.state is not None})


if __name__ == "__main__":
    bot.run()
