"""The bot in the fixtures. Its work stays unfinished until a test changes the setting `phase` from "before" to "after"."""
from typing import Any

import signet_bot

bot = signet_bot.Bot("counter", wants_signatures=True)
clock = bot.actor_kind("clock")
NINETY_YEARS_MS = 90 * 365 * 86_400_000


def finish(c: Any) -> str:
    if c.config("phase") == "before":
        raise signet_bot.Error("not yet")
    return c.config("phase")


@bot.on("text")
async def command(c: Any) -> None:
    verb, _, word = c.text.partition(" ")
    if verb.isdigit():  # like the counter in the fixture of 0.1.0
        messages, total = c.state or (0, 0)
        c.state = [messages + 1, total + int(verb)]
        c.reply(f"{c.state[0]} {c.state[1]}")
    elif verb == "count":
        c.reply(await c.call("words", "all", word))
    elif verb == "post":
        c.table("history").put(word, c.message["signed"])
        c.send_to_many([c.user], c.message["signed"])
    else:
        c.tell(verb, word, "start")


@bot.actor_kind("words").on("text")
def count(c: Any) -> None:
    seen = (c.table("seen").find(c.text) or 0) + 1
    c.table("seen").put(c.text, seen)
    c.reply(f"{c.text} seen {seen}")


@bot.actor_kind("invoice", attempts=1).on("text")
async def become_dead_letter(c: Any) -> None:
    seen = await c.call("words", "all", "invoice")
    c.reply(f"{seen} {finish(c)}")


@bot.actor_kind("order").on("text")
async def sleep_until_cancelled(c: Any) -> None:
    seen = await c.call("words", "all", "order")
    c.reply("sleeping")
    try:
        await c.sleep(NINETY_YEARS_MS)
    except signet_bot.CallFailed:
        c.reply(f"{seen} cancelled")


@bot.actor_kind("payment").on("text")
def fail_between_effects(c: Any) -> None:
    first = c.effect("first", lambda key: c.config("phase"))
    second = c.effect("second", lambda key: finish(c))
    c.reply(f"effects {first} and {second}")


@bot.actor_kind("approval").on("text")
async def wait_for_callback(c: Any) -> None:
    recorded = await c.run("first", lambda key: c.config("phase"))
    c.reply(c.callback("Decide", NINETY_YEARS_MS))
    c.reply(f"{recorded} {await c.signal('Decide')}")


@bot.actor_kind("shipment").on("text")
async def fail_in_step(c: Any) -> None:
    def ship(key: str) -> str:
        if c.config("phase") == "before":
            raise signet_bot.Error(f"key {key}")
        return key

    c.reply(await c.run("ship", ship, attempts=1000))


@clock.on("text")
def set_schedules(c: Any) -> None:
    c.state = {"person": c.user, "ticks": 0}
    c.every("tick", 1000)
    c.cron("yearly", "0 0 1 1 *", "UTC")
    c.reply("scheduled")


@clock.on("timer:")
def tick(c: Any) -> None:
    if c.timer["name"] == "tick" and c.config("phase") == "after":
        c.state["ticks"] += 1
    if c.state["ticks"] == 2:
        c.cancel("tick")
        c.send(c.state["person"], "ticked twice")


if hasattr(signet_bot.Context, "callback"):  # since 0.4.0
    bot.actor_kind("events", open_to_clients=["text"]).on("text")(lambda c: c.send(c.text, "hooked"))


if __name__ == "__main__":
    bot.run()
