"""A saga: books a flight, a hotel and a car for the city in a message, or undoes the bookings. It needs the setting `service`."""
import urllib.error
import urllib.request

from signet_bot import Bot, CallFailed, Context

bot = Bot("trip", network=True)


def post(c: Context, path: str, booking: str, key: str) -> None:
    url = c.config("service") + path
    try:
        urllib.request.urlopen(
            urllib.request.Request(url, booking.encode(), {"Idempotency-Key": key}), timeout=30
        ).close()
    except urllib.error.HTTPError as error:
        is_sold_out = error.code == 409 and path.startswith("/book/")  # an undo is always retried
        raise CallFailed(error.read().decode()) if is_sold_out else error


@bot.on("text")
async def book(c: Context) -> None:
    booking, tried = f"{c.message['link']} {c.text}", []
    try:
        for part in "flight", "hotel", "car":
            tried.append(part)  # before the step, because a step that fails may still have had an effect
            await c.run(f"book {part}", lambda key: post(c, f"/book/{part}", booking, key), attempts=5)
        c.reply("Booked.")
    except CallFailed as failure:
        for part in reversed(tried):
            await c.run(f"undo {part}", lambda key: post(c, f"/undo/{part}", booking, key))
        c.reply(f"Not booked: {failure}")


if __name__ == "__main__":
    bot.run()
