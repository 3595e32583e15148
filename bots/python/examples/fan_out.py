"""Calls as many actors as a message says, all at once, and adds up their answers."""
from signet_bot import Bot, Context

bot = Bot("fan_out")


@bot.on("text")
async def add_squares(c: Context) -> None:
    c.validate(c.text.isdecimal() and len(c.text) <= 5 and int(c.text) <= 10_000, "Send a number up to 10000.")
    squares = await c.all([c.call("square", number, "") for number in range(int(c.text))])
    c.reply(str(sum(map(int, squares))))


@bot.actor_kind("square").on("text")
def square(c: Context) -> None:
    c.reply(str(c.key**2))


if __name__ == "__main__":
    bot.run()
