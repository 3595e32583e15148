"""The bank of the whole-product test. A teller debits one account, which pays a fee to a service outside, and credits another.

Sequence 2 makes one more call before the debit. A broken release fails after the debit of an amount of 13.
"""
import json
import socket

import signet_bot

SEQUENCE, IS_BROKEN, SERVICE = json.loads("""SETTINGS""")
ACCOUNTS, TELLERS = 4, 3

bot = signet_bot.Bot("bank", version="VERSION", network=True)
teller, account = bot.actor_kind("teller", attempts=2, pause=False), bot.actor_kind("account")


@bot.on("Transfer")
def request_transfer(c: signet_bot.Context) -> None:
    c.tell("teller", c.object()["id"] % TELLERS, c.object(), type="Transfer", personal=False)


@bot.on("text")
async def audit(c: signet_bot.Context) -> None:
    for key in range(TELLERS):
        await c.call("teller", key, "wait")
    books = [json.loads(await c.call("account", key, "books")) for key in range(ACCOUNTS)]
    c.reply(
        c.text
        + " "
        + json.dumps(
            {"gained": sum(each["gained"] for each in books), "debits": [id for each in books for id in each["debits"]]}
        )
    )


@teller.on("Transfer")
async def transfer(c: signet_bot.Context) -> None:
    request = {**c.object(), "path": SEQUENCE}
    if SEQUENCE == 2:
        await c.call("account", request["from"], "check", personal=False)
    try:
        await c.call(
            "account",
            request["from"],
            request,
            type="Debit",
            within_ms=request["within_ms"],
            personal=False,
        )
    except signet_bot.CallFailed:  # a debit that is late may still count
        c.tell("account", request["from"], request, type="Undo", personal=False)
        return
    if IS_BROKEN and request["amount"] == 13:
        raise signet_bot.Error("a bug")
    await c.call("account", request["to"], request, type="Credit", personal=False)


def pay_fee(request: dict[str, int], key: str) -> str:
    with socket.create_connection((SERVICE[0], SERVICE[1]), 5) as connection:
        connection.sendall(f"{request['id']} {request['path']} {key}\n".encode())
        if connection.recv(1) != b"+":
            raise signet_bot.Error("the service is away")
    return "paid"


def book(c: signet_bot.Context, amount: int, *debits: int) -> None:
    before = c.state or {"gained": 0, "debits": []}
    c.state = {"gained": before["gained"] + amount, "debits": before["debits"] + list(debits)}


@account.on("Debit")
def debit(c: signet_bot.Context) -> None:
    c.effect("fee", lambda key: pay_fee(c.object(), key))
    book(c, -c.object()["amount"], c.object()["id"])


teller.on("text")(lambda c: None)
account.on("text")(
    lambda c: c.reply(json.dumps(c.state or {"gained": 0, "debits": []}) if c.text == "books" else "fine")
)
account.on("Credit")(lambda c: book(c, c.object()["amount"]))
account.on("Undo")(lambda c: book(c, c.object()["amount"] * (c.object()["id"] in (c.state or {}).get("debits", ()))))

if __name__ == "__main__":
    bot.run()
