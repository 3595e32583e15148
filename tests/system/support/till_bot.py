"""A bot whose actors operators repair. A test makes other releases of it by replacing the constants."""
from signet_bot import Bot

NAME, FACTOR, OPTIONS, FORMAT = "till", 1, {}, {}

bot = Bot(NAME, **OPTIONS)
cart = bot.actor_kind(
    "cart", open_to_clients=["Add", "Check", "Note", "Wait", "Go", "Move", "Trace", "Charge", "notes"], **FORMAT
)


@cart.on("Add")
def add(c):
    c.state = {"total": (c.state or {"total": 0})["total"] + FACTOR * c.object()}
    c.reply_object("Cart", c.state)


@cart.on("Check", attempts=1)
def check(c):
    assert c.state["total"] >= 0
    c.reply("fine")


@bot.on("text")
def command(c):
    key, type, body = c.text.split()
    c.tell("cart", key, int(body), type=type)


@cart.on("Break", attempts=1, pause=True)
def check_and_stop(c):
    assert c.state["total"] >= 0
    c.state = {"total": c.state["total"] + 100}


@cart.on("Wait")
async def wait(c):
    c.state = {"total": 1}
    c.reply("waiting")
    await c.signal("Go")
    c.state = {"total": c.state["total"] + 1}


@cart.on("Note")
async def note(c):
    await c.run("check", lambda key: c.text)
    c.table("notes").put(c.user, c.object(), about=c.user)
    c.reply_object("Noted", {"user": c.user, "name": c.header("signet-subject"), "note": c.object()})


@cart.on("Fill")
def fill(c):
    first, count = c.object()
    for number in range(first, first + count):
        c.table("even" if number % 2 == 0 else "odd").put(number, "x" * 300)
    c.remind("later", 3_600_000)


@cart.on("Trace")
async def trace(c):
    c.reply_object("Headers", await c.run("headers", lambda key: c.trace_headers()))


@cart.on("Charge")
async def charge(c):
    c.reply(await c.run("charge", lambda key: key))


cart.on("Refuse")(lambda c: c.refuse("Not now."))
cart.on("Who")(lambda c: c.reply(str(c.user)))
cart.on_query("notes")(lambda c: c.reply_object("Notes", [value for _, value in c.table("notes").all()]))
cart.on_query("state")(lambda c: c.reply_object("State", c.state))

if __name__ == "__main__":
    bot.run()
