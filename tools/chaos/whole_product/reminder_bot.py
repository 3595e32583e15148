"""Sets a timer for 4 s and one for an hour. Each replies with its name and with the milliseconds that have passed."""
import signet_bot

bot = signet_bot.Bot("reminder")


@bot.on("text")
def set_timers(c: signet_bot.Context) -> None:
    for name, after_ms in ("soon", 4_000), ("late", 3_600_000):
        c.remind(name, after_ms, f"{c.message['link']} {name} {c.now_ms}")


@bot.on("timer:soon")
@bot.on("timer:late")
def report(c: signet_bot.Context) -> None:
    link, name, set_at = c.text.split()
    c.reply(f"{name} {c.now_ms - int(set_at)}", reply_to=link)


if __name__ == "__main__":
    bot.run()
