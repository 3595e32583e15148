"""An export that streams for hours and can be stopped. Send "start" or "stop". The setting `source` is HOST:PORT."""
import asyncio

from signet_bot import HOUR_MS, Bot, CallFailed, Context

bot = Bot("long_activity", network=True)


async def count_lines(source: str) -> int:
    reader, writer = await asyncio.open_connection(*source.split(":"))
    try:
        count = 0
        while await asyncio.wait_for(reader.readline(), 60):  # a silent source fails the attempt
            count += 1
        return count
    finally:  # it also runs when the step is cancelled
        writer.close()


@bot.on("text")
def command(c: Context) -> None:
    if c.text == "stop":
        c.cancel("export", c.user)
    else:
        c.tell("export", c.user, "")


@bot.actor_kind("export").on("text")
async def export(c: Context) -> None:
    try:
        count = await c.run("export", lambda key: count_lines(c.config("source")), timeout_ms=6 * HOUR_MS, attempts=3)
        c.reply(f"Exported {count} lines.")
    except CallFailed as failure:
        c.reply("Stopped." if failure.cancelled else "The export has failed.")


if __name__ == "__main__":
    bot.run()
