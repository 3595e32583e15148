"""A bot that reads a file and then sleeps, so that each resumption needs the file again on whichever node runs it."""
import pathlib

import signet_bot

bot = signet_bot.Bot("reader", pause_on_dead_letter=False)


@bot.on("signet.file")
async def read(c: signet_bot.Context) -> None:
    content = pathlib.Path(c.file()).read_text()
    await c.sleep(300)
    c.reply(f"Read {content}")


if __name__ == "__main__":
    bot.run()
