"""A bot whose actors can be brought into each state. The message "MODE KEY" tells job/KEY, and "call MODE KEY" calls it."""
import time

from signet_bot import HOUR_MS, Bot, CallFailed

bot = Bot("desk")
job = bot.actor_kind("job", open_to_clients=["text", "Broken", "Repairable", "Go", "state", "broken"], attempts=100)
bot.actor_kind("closed").on("text")(lambda c: c.reply("reached"))
bot.actor_kind("fragile", open_to_clients=["text"]).on("text")(lambda c: c.reply(c.config("answer")))


@bot.on("text")
async def command(c):
    mode, _, key = c.text.partition(" ")
    if mode == "ask":
        return c.reply(await c.ask("Sure?"))
    if mode == "cancel":
        return c.cancel("job", key) or c.reply("cancelled")
    if mode == "call":
        mode, _, key = key.partition(" ")
        return c.reply(await c.call("job", key, mode))
    c.tell("job", key, mode, type="Broken" if mode == "dead" else "text")


def charge(c):
    raise ValueError(f"no card for {c.key}")  # the line of the step


@job.on("text")
async def work(c):
    c.state = (c.state or 0) + 1
    if c.text == "sleeping":
        await c.sleep(HOUR_MS)
    elif c.text == "waiting":
        await c.signal("Go")
    elif c.text == "calling":
        await c.call("job", f"{c.key}-callee", "sleeping")
    elif c.text == "running":
        await c.run("slow", lambda key: time.sleep(3600))
    elif c.text == "retrying":
        await c.call("job", "stock", "idle")
        await c.run("reserve", lambda key: None)
        await c.run("charge", lambda key: charge(c))
    elif c.text == "twice":
        await c.run("charge", lambda key: charge(c), attempts=2)
    elif c.text == "failing":
        raise KeyError(c.key)  # the line of the handler
    elif c.text == "outage":
        c.effect("charge", lambda key: charge(c))
    elif c.text == "refuse":
        c.refuse("Not today.")
    elif c.text == "fresh":
        c.validate(c.now_ms - int(c.header("signet-received-ms")) < 1000, "It has waited.")
    elif c.text.startswith("callback"):
        c.reply(c.callback("Decide", int((c.text.split()[1:] or [HOUR_MS])[0])))
        c.state = await c.signal("Go" if c.text.endswith("Go") else "Decide")
        return
    elif c.text.startswith("deadline"):
        limit_ms = int(c.text.split()[1])
        c.reply(c.callback("Decide", limit_ms))
        c.state = await c.timeout(c.signal("Decide"), limit_ms)
        return
    elif c.text == "batch":
        await count_finished_steps(c)
    elif c.text == "stubborn":
        await outlast_cancellation(c)
    elif c.text == "progress":
        await c.run("work", lambda key: c.progress("half"))
    elif c.text == "saga":
        await run_saga(c)
    c.reply(f"{c.text} {c.state} for {c.user}")


async def run_saga(c):
    await c.run("book", lambda key: None)
    await c.call("job", f"{c.key}-hotel", "waiting")
    try:
        await c.call("job", f"{c.key}-car", "refuse")
    except CallFailed:
        c.http("undo", c.config("service"), "POST")


async def count_finished_steps(c):
    steps = [c.run(f"item {number}", lambda key: print("an item has begun") or time.sleep(2)) for number in range(3)]
    try:
        await c.all(*steps, c.signal("Go"))
    except CallFailed:
        c.state = sum(each.succeeded() for each in steps)


async def outlast_cancellation(c):
    try:
        await c.signal("Go")
    except CallFailed:
        time.sleep(2)
        await c.signal("Go")


@job.on("Repairable", attempts=1)
async def wait_once_repaired(c):
    await c.sleep(1)
    c.config("repaired")
    c.state = c.callback("Decide")
    c.state = await c.signal("Decide")


job.on("Go")(lambda c: None)
job.on("Broken", attempts=1)(lambda c: 1 / 0)
job.on_query("state")(lambda c: c.refuse(c.text) if c.text else c.reply_object("State", c.state))
job.on_query("broken")(lambda c: 1 / 0)
job.on_query("closed")(lambda c: c.reply("reached"))

if __name__ == "__main__":
    bot.run()
