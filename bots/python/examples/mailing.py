"""Mails the text of a message to a list. Its settings are `editor` (a permalink), `list` (addresses) and `smtp` (HOST:PORT)."""
import email.message
import smtplib

from signet_bot import Bot, CallFailed, Context

bot = Bot("mailing", network=True)


def send_mail(server: str, address: str, text: str, key: str) -> None:
    mail = email.message.EmailMessage()
    mail["From"], mail["To"], mail["Subject"] = "digest@example.org", address, "Digest"
    mail["Message-ID"] = f"<{key}@example.org>"  # a mail that a crash repeats has the same id
    mail.set_content(text)
    with smtplib.SMTP(server, local_hostname="example.org", timeout=60) as smtp:
        smtp.send_message(mail)


@bot.on("text")
async def send_digest(c: Context) -> None:
    c.validate(c.user == c.config("editor"), "Only the editor can send the digest.")
    addresses, sent = c.config("list").split(), 0
    for address in addresses:
        try:
            await c.run("mail", lambda key: send_mail(c.config("smtp"), address, c.text, key), attempts=3)
            sent += 1
        except CallFailed as failure:
            if failure.cancelled:
                break
    c.reply(f"Sent {sent} of {len(addresses)}.")


if __name__ == "__main__":
    bot.run()
