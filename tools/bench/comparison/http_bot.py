"""The bot of the section `http`: the handler of bots/python/counter.py, in actors that clients address by key."""
import counter
import signet_bot

bot = signet_bot.Bot("counters", version="1")
bot.actor_kind("counter", open_to_clients=["text"]).on("text")(counter.add)
