"""A topic with many subscribers. Send "subscribe 10000", "publish hello" and "read 17"."""
from signet_bot import Bot, Context

bot = Bot("topic")
topic, reader = bot.actor_kind("topic"), bot.actor_kind("reader")


@bot.on("text")
async def command(c: Context) -> None:
    verb, _, argument = c.text.partition(" ")
    c.validate(
        verb == "publish" or (argument.isdecimal() and len(argument) <= 5),
        "Send subscribe COUNT, publish TEXT or read NUMBER.",
    )
    if verb == "publish":
        c.reply(await c.call("topic", "news", argument))
    elif verb == "subscribe":
        await c.tell_many("reader", range(int(argument)), "news", type="Follow")
    else:
        c.reply(await c.call("reader", int(argument), None, type="Read"))


@topic.on("Subscribe")
def subscribe(c: Context) -> None:
    c.table("readers").put(c.object(), True)


@topic.on("text")
async def publish(c: Context) -> None:
    await c.tell_many("reader", c.table("readers"), c.text)
    c.reply("Published.")


@reader.on("text")
def keep(c: Context) -> None:
    c.state = [*(c.state or [])[-9:], c.text]


reader.on("Follow")(lambda c: c.tell("topic", c.object(), c.key, type="Subscribe"))
reader.on("Read")(lambda c: c.reply(", ".join(c.state or [])))


if __name__ == "__main__":
    bot.run()
