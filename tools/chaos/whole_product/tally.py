"""The bot of the whole-product test. It counts tokens, in each conversation and in keyed actors, and reports any that it gets twice."""
import signet_bot

bot = signet_bot.Bot("tally", version="VERSION")


def count(c: signet_bot.Context, token: str) -> str:
    if token.startswith("total"):
        return f"{token} {c.state or 0}"
    is_new = c.table("tokens").find(token) is None
    c.table("tokens").put(token, 1, about=c.user)
    c.state = (c.state or 0) + 1
    return f"counted {token}" if is_new else "twice " + token.replace("tk", "")


@bot.on("text")
def in_conversation(c: signet_bot.Context) -> None:
    c.reply(count(c, c.text))


@bot.on("Keyed")
async def through_actor(c: signet_bot.Context) -> None:
    c.reply(await c.call("counter", c.object()["key"], c.object(), type="Keyed"))


@bot.actor_kind("counter").on("Keyed")
def in_actor(c: signet_bot.Context) -> None:
    c.reply(count(c, c.object()["token"]))


if __name__ == "__main__":
    bot.run()
