"""An order saga: parallel reservations, a timeout, a payment window, and compensation. bots/saga is the same in C++."""
import re

import signet_bot

RESERVATION_TIMEOUT_MS = 10_000
PAYMENT_WINDOW_MS = 900_000
USAGE = "Send one of: order ID ITEM[,ITEM…], pay ID, cancel ID, status ID, supply ITEM N, left ITEM."

bot = signet_bot.Bot("shop")
order, stock, payment = bot.actor_kind("order"), bot.actor_kind("stock"), bot.actor_kind("payment")


@bot.on("text")
def command(c: signet_bot.Context) -> None:
    match c.text.split():
        case ["order", number, items] if all(items.split(",")) and items.count(",") < 100:
            c.tell("order", number, items)
        case ["pay", number]:
            c.tell("payment", number, "pay")
        case ["cancel", number]:
            c.cancel("order", number)
        case ["status", number]:
            c.reply(c.query("order", number, "status"))
        case ["supply", item, count] if re.fullmatch("[0-9]{1,9}", count):
            c.tell("stock", item, "supply " + count)
        case ["left", item]:
            c.reply(c.query("stock", item, "left"))
        case _:
            c.refuse(USAGE)


@order.on("text")
async def place(c: signet_bot.Context) -> None:
    c.validate(c.state is None, f"Order {c.key} exists.")
    items = c.text.split(",")
    reservations = c.all(c.call("stock", item, f"reserve {c.key}") for item in items)
    try:
        c.state = "reserving"
        await c.timeout(reservations, RESERVATION_TIMEOUT_MS)
        c.state = "awaiting payment"
        c.reply(f"Order {c.key} is reserved.")
        await c.sleep(int(c.config("payment_window_ms", PAYMENT_WINDOW_MS)))
        if await c.call("payment", c.key, "check") == "paid":
            c.state = "confirmed"
            c.reply(f"Order {c.key} is confirmed.")
            return
        reason = "It was not paid in time."
    except signet_bot.CallFailed as why:
        reason = str(why)
    # The outcome of a late call is unknown, so every item is released. A release without a hold does nothing.
    for item in items:
        c.tell("stock", item, f"release {c.key}")
    c.state = "failed"
    c.reply(f"Order {c.key} failed: {reason}")


@order.on_query("status")
def status(c: signet_bot.Context) -> None:
    c.reply(c.state or "unknown")


@stock.on("text")
def change_stock(c: signet_bot.Context) -> None:
    verb, argument = c.text.split()
    count, holds = c.state or 0, c.table("holds")
    if verb == "supply":
        c.state = count + int(argument)
    elif verb == "reserve":
        c.validate(count > 0, f"{c.key} is sold out.")
        c.state = count - 1
        holds.put(argument, (holds.find(argument) or 0) + 1)  # an order may name an item several times
    elif held := holds.find(argument):
        c.state = count + held
        holds.erase(argument)


@stock.on_query("left")
def left(c: signet_bot.Context) -> None:
    c.reply(str(c.state or 0))


@payment.on("text")
def pay_or_check(c: signet_bot.Context) -> None:
    if c.text == "pay":
        c.state = True
    else:
        c.reply("paid" if c.state else "unpaid")


if __name__ == "__main__":
    bot.run()
