"""A case waits for a review that only the desk may send, or for the answer of another case. Every handler leaves a note."""
from signet_bot import Bot

bot = Bot("guarded")
access = {"text": ["*"], "Review": ["desk"], "status": ["desk"], "ping": ["*"]}
case = bot.actor_kind("case", open_to_clients=access)


@case.on("text")
async def apply(c):
    c.state = "secret"
    if c.text == "call":
        c.reply("calling")
        c.state = await c.call("case", f"{c.key}-callee", "wait")
    else:
        if c.text != "wait":
            c.reply("waiting")
        c.state = await c.signal("Review")


def overwrite(c):
    c.state = "overwritten"


for name in "Review", "Reset", "ping":
    case.on(name)(overwrite)
for name in "status", "notes":
    case.on_query(name)(lambda c: c.reply(c.state or ""))
case.on_query("ping")(lambda c: c.reply("pong"))
case.on_dead_letter(lambda c: c.send(c.user, f"failed at {c.state}"))

if __name__ == "__main__":
    bot.run()
