"""A workflow for each kind of wait, which lasts until the test's service says that the upgrade is over. See test_waits.py."""
import itertools
import socket

import signet_bot

NAME, PORT = "SETTINGS"
PAUSE_MS = 1500

bot = signet_bot.Bot(NAME, network=True, parallel=4)
job = bot.actor_kind("job")
bot.actor_kind("gate").on("text")(lambda c: None)


def operation(workflow, name):
    """The function of a step or an effect. It returns whether the upgrade is over."""

    def request(key):
        with socket.create_connection(("127.0.0.1", PORT)) as connection:
            connection.sendall(f"{NAME}/{workflow} {name} {key}\n".encode())
            return {b"0": False, b"1": True}[connection.recv(1)]

    return request


def step(c, name):
    return c.run(name, operation(c.key if c.actor else "question", name))


def effect(c, name):
    return c.effect(name, operation(c.key, name))


async def finish(c, workflow):
    await step(c, "after")
    await step(c, "last")
    c.reply(f"{NAME}/{workflow}")


@bot.on("text")
async def command(c):
    if c.text == "question":
        await step(c, "before")
        await finish(c, await c.timeout(c.ask("Which workflow?"), signet_bot.HOUR_MS))
    elif c.text == "gate":
        c.reply(await c.call("gate", "closed", "") or "gate")
    elif c.text == "go":
        c.tell("job", "signal", "", type="Go")
    else:
        c.tell("job", c.text, "", type="Fragile" if c.text == "dead_letter" else "text")


async def repeat_until_upgraded(c, wait):
    for number in itertools.count():
        await wait()
        if await step(c, f"poll{number}"):
            return


async def time_out(c):
    try:
        await c.timeout(c.signal("Never"), PAUSE_MS)
    except signet_bot.CallFailed as failure:
        assert failure.late


@job.on("text")
async def run(c):
    await step(c, "before")
    if c.key == "step":
        await step(c, "hanging")
    elif c.key == "failing_step":
        await step(c, "failing")
    elif c.key == "effect":
        effect(c, "first")
        effect(c, "failing")
    elif c.key == "call":
        await c.call("gate", "closed", "")
    elif c.key == "group":
        await c.all(step(c, "first"), step(c, "failing"), c.call("gate", "closed", ""), c.sleep(1))
    elif c.key == "sleep":
        await repeat_until_upgraded(c, lambda: c.sleep(PAUSE_MS))
    elif c.key == "timeout":
        await repeat_until_upgraded(c, lambda: time_out(c))
    elif c.key == "signal":
        await c.signal("Go")
    elif c.key == "callback":
        c.reply(c.callback("Decide"))
        assert await c.signal("Decide") == "approved"
    elif c.key == "delayed_tell":
        return c.tell("job", c.key, "", type="Poll", after=PAUSE_MS)
    elif c.key == "schedule":
        c.state = {"polls": 0, "person": c.user}
        return c.every("poll", PAUSE_MS)
    await finish(c, c.key)


@job.on("Poll")
async def poll_after_delay(c):
    c.state = (c.state or 0) + 1
    if await step(c, f"poll{c.state}"):
        await finish(c, c.key)
    else:
        c.tell("job", c.key, "", type="Poll", after=PAUSE_MS)


@job.on("timer:poll")
async def poll_on_schedule(c):
    c.state["polls"] += 1
    if await step(c, f"poll{c.state['polls']}"):
        c.cancel("poll")
        await step(c, "after")
        await step(c, "last")
        c.send(c.state["person"], f"{NAME}/schedule")


@job.on("Fragile", attempts=1)
async def fail_until_repaired(c):
    await step(c, "before")
    effect(c, "first")
    c.config("repaired")
    await finish(c, c.key)


bot.run()
