"""A lock with a lease. Each message names a resource, and its sender has that resource alone for a second."""
import uuid

from signet_bot import Bot, CallFailed, Context

LEASE_MS = 60_000

bot = Bot("mutex")
lock = bot.actor_kind("lock")


@lock.on("text")
async def hold(c: Context) -> None:
    """Other callers wait in the mailbox, in order."""
    token, expiry_ms = str(uuid.uuid4()), c.now_ms + LEASE_MS
    c.reply(token)
    try:
        while await c.timeout(c.signal("Release"), expiry_ms - c.now_ms) != token:
            pass  # it came from a holder whose lease had expired
    except CallFailed:
        print("a lease has expired")


lock.on("Release")(lambda c: None)  # nobody holds the lock


@bot.on("text")
async def use(c: Context) -> None:
    token = await c.call("lock", c.text, "acquire")
    began_ms = c.now_ms
    await c.sleep(1_000)
    c.reply(f"It was yours from {began_ms} to {c.now_ms}.")
    c.tell("lock", c.text, token, type="Release")


if __name__ == "__main__":
    bot.run()
