"""The bank of the whole-product test. A teller debits one account, which pays a fee to a service outside, and credits another.

A transfer is a saga with a list of undos. It is undone if its debit is late, or if its amount is a multiple of 7, which
the other account declines. Every third one waits for an approval, and refuses the first that it gets.
Sequence 2 makes one more call before the debit. In a broken release, the teller fails after the debit of an amount
of 13, and the account fails at the credit of an amount of 17.
"""
import contextlib
import json
import socket
import typing

import signet_bot

SEQUENCE, IS_BROKEN, ASKS_FOR_APPROVALS, SERVICE = json.loads("""SETTINGS""")
ACCOUNTS, TELLERS = 4, 3
INVALID_APPROVAL = "This approval is invalid."

bot = signet_bot.Bot("bank", version="VERSION", network=True)
clerk, account = bot.actor_kind("clerk"), bot.actor_kind("account")
teller = bot.actor_kind("teller", attempts=2, pause=False)


@bot.on("Transfer")
def request_transfer(c: signet_bot.Context) -> None:
    c.tell("clerk", c.object()["id"] % TELLERS, c.object(), type="Transfer", personal=False)


@bot.on("text")
async def audit(c: signet_bot.Context) -> None:
    for key in range(TELLERS):
        await c.call("clerk", key, "wait")
    books = [json.loads(await c.call("account", key, "books")) for key in range(ACCOUNTS)]
    lists = {name: [id for each in books for id in each[name]] for name in ("debits", "credits", "undone")}
    c.reply(c.text + " " + json.dumps({"gained": sum(each["gained"] for each in books), **lists}))


@clerk.on("Transfer")
async def order_transfer(c: signet_bot.Context) -> None:
    with contextlib.suppress(signet_bot.CallFailed):
        await c.call("teller", c.key, c.object(), type="Transfer", personal=False)


@teller.on("Transfer")
async def transfer(c: signet_bot.Context) -> None:
    request = {**c.object(), "path": SEQUENCE}
    if SEQUENCE == 2:
        await c.call("account", request["from"], "check", personal=False)
    undos = []
    try:
        undos.append((request["from"], "UndoDebit"))  # a debit that is late may still count
        await c.call("account", request["from"], request, type="Debit", within_ms=request["within_ms"], personal=False)
        if IS_BROKEN and request["amount"] == 13:
            raise signet_bot.Error("a bug")
        if ASKS_FOR_APPROVALS and request["id"] % 3 == 0:
            c.tell("approver", c.key, "", personal=False)
            approval = c.signal("Approve")
            c.validate(await approval == "valid", INVALID_APPROVAL)
            approval.reply("approved")
        undos.append((request["to"], "UndoCredit"))
        await c.call("account", request["to"], request, type="Credit", personal=False)
    except signet_bot.CallFailed:
        for key, name in reversed(undos):
            await c.call("account", key, request, type=name, personal=False)
        raise


@bot.actor_kind("approver").on("text")
async def approve(c: signet_bot.Context) -> None:
    answers = []
    for approval in "invalid", "valid":
        try:
            answers.append(await c.call("teller", c.key, approval, type="Approve", personal=False))
        except signet_bot.CallFailed as refusal:
            answers.append(str(refusal))
    if answers != [INVALID_APPROVAL, "approved"]:
        raise signet_bot.Error(f"the teller has answered the approvals with {answers}")


def pay_fee(request: dict[str, int], key: str) -> str:
    with socket.create_connection((SERVICE[0], SERVICE[1]), 5) as connection:
        connection.sendall(f"{request['id']} {request['path']} {key}\n".encode())
        if connection.recv(1) != b"+":
            raise signet_bot.Error("the service is away")
    return "paid"


def books_of(c: signet_bot.Context) -> dict[str, typing.Any]:
    return c.state or {"gained": 0, "debits": [], "credits": [], "undone": []}


def book(c: signet_bot.Context, name: str, sign: int) -> None:
    books, request = books_of(c), c.object()
    c.state = {**books, "gained": books["gained"] + sign * request["amount"], name: [*books[name], request["id"]]}


def undo(c: signet_bot.Context, name: str, sign: int) -> None:
    if c.object()["id"] in books_of(c)[name]:
        book(c, "undone", sign)


@account.on("Debit")
def debit(c: signet_bot.Context) -> None:
    c.effect("fee", lambda key: pay_fee(c.object(), key))
    book(c, "debits", -1)


@account.on("Credit")
def credit(c: signet_bot.Context) -> None:
    if IS_BROKEN and c.object()["amount"] == 17:
        raise signet_bot.Error("a bug")
    c.validate(c.object()["amount"] % 7 != 0, "The account declines.")
    book(c, "credits", 1)


clerk.on("text")(lambda c: None)
account.on("text")(lambda c: c.reply(json.dumps(books_of(c)) if c.text == "books" else "fine"))
account.on("UndoDebit")(lambda c: undo(c, "debits", 1))
account.on("UndoCredit")(lambda c: undo(c, "credits", -1))

if __name__ == "__main__":
    bot.run()
