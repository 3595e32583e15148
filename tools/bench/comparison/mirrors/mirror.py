"""Replies with the text of each message."""
import signet_bot

bot = signet_bot.Bot("mirror_python")


@bot.on("text")
def reflect(c: signet_bot.Context) -> None:
    c.reply(c.text)


bot.run()
