"""One actor for each thermostat: it averages the readings, and sets the target of its device.

docs/clients/gateway-topics.md shows the accounts and the setting that it needs.
"""
from signet_bot import Bot, Context

COMFORT, WINDOW = 21.0, 10

bot = Bot("thermostat")
room = bot.actor_kind("room", open_to_clients=["Reading", "status"])


@room.on("Reading")
def adjust(c: Context) -> None:
    state = c.state or {"readings": 0, "recent": [], "device": c.user}
    c.validate(c.user == state["device"], "This room belongs to another device.")
    recent = [*state["recent"], float(c.text)][-WINDOW:]
    c.state = {**state, "readings": state["readings"] + 1, "recent": recent}
    target = COMFORT + (COMFORT - sum(recent) / len(recent)) / 2
    c.publish(f"rooms/{c.key}/target", f"{target:.2f}", retain=True)


@room.on_query("status")
def show_status(c: Context) -> None:
    c.reply_object("Status", c.state)


if __name__ == "__main__":
    bot.run()
