"""The bot of the section `calls`: a counter that keeps its sum in several other actors, and calls them in parallel."""
import signet_bot

CELLS = 4

bot = signet_bot.Bot("caller", version="1")


@bot.on("text")
async def add_to_cells(c: signet_bot.Context) -> None:
    sums = await c.all([c.call("cell", f"{c.user}-{number}", c.text) for number in range(CELLS)])
    c.reply(f"{min(sums)} {max(sums)}")


@bot.actor_kind("cell").on("text")
def add(c: signet_bot.Context) -> None:
    c.state = (c.state or 0) + int(c.text)
    c.reply(str(c.state))
