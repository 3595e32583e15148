"""The bot of the section `steps`: a counter that takes as many steps, or calls as many actors, as a message says."""
import signet_bot

bot = signet_bot.Bot("stepper", version="1")


@bot.on("text")
async def count(c: signet_bot.Context) -> None:
    what, size = c.text.split()[0], int(c.text.split()[1])
    if what == "calls":
        done = sum(map(int, await c.all([c.call("cell", number, "") for number in range(size)])))
    else:
        done = sum([await c.run("step", lambda key: 1) for _ in range(size)])
    c.state = (c.state or 0) + (done == size)
    c.reply(f"{c.state} {c.state}")


bot.actor_kind("cell").on("text")(lambda c: c.reply("1"))
