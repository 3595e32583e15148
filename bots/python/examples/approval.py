"""An expense waits three days for a decision. Send "submit 7", and then, as the setting `manager`, "approve 7" or "reject 7"."""
from signet_bot import HOUR_MS, Bot, CallFailed, Context

bot = Bot("approval")
expense = bot.actor_kind("expense")


@bot.on("text")
def command(c: Context) -> None:
    verb, _, number = c.text.partition(" ")
    if verb == "submit":
        return c.tell("expense", number, "")
    c.validate(
        c.user == c.config("manager") and verb in ("approve", "reject"), "Only the manager can approve or reject."
    )
    c.tell("expense", number, {"approve": verb == "approve"}, type="Decide")


@expense.on("text")
async def submit(c: Context) -> None:
    c.send(c.config("manager"), f"Please decide on expense {c.key}.")
    try:
        decision = await c.timeout(c.signal("Decide"), 72 * HOUR_MS)
        c.reply("Approved." if decision["approve"] else "Rejected.")
    except CallFailed:
        c.reply("Nobody has decided.")


expense.on("Decide")(lambda c: c.reply("This expense is not waiting for a decision."))


if __name__ == "__main__":
    bot.run()
