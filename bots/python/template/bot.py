"""Greets everybody, remembers how often, and asks the next day how things are."""
import signet_bot

DAY_MS = 24 * 60 * 60 * 1000

bot = signet_bot.Bot("greeter", version="1")


@bot.on("text")
def greet(c: signet_bot.Context) -> None:
    c.state = c.state or {"greetings": 0}
    c.state["greetings"] += 1
    c.reply(f"Hello! This is greeting {c.state['greetings']}.")
    c.remind("next day", DAY_MS)


@bot.on("timer:next day")
def follow_up(c: signet_bot.Context) -> None:
    c.reply("How are you today?")


if __name__ == "__main__":
    bot.run()
