"""The Python SDK for Signet bots. It implements bots/sdk/signet/turn_json.hpp with the standard library alone.

    import signet_bot

    bot = signet_bot.Bot("echo")

    @bot.on("text")
    def text(c):
        c.reply(c.text)

    bot.run()

A handler runs once for each event in a conversation or an actor, and everything that it does through `c` becomes one entry
of the event log. If it raises, nothing of that has happened, and it runs again later. So it keeps nothing in memory, and
reaches other services only in steps (`c.run`).

docs/bots/actors.md, docs/bots/steps.md and docs/bots/workflows.md describe actors and waits. signet_testing is the test environment.

Inside the package, each object owns those below it, and changes them only through their methods:

    Bot              the declarations (Handlers, one for each kind)
    Runner           the result for a request, and the HandlerCache
    Invocation       the coroutine of a handler, and the comparison of its replay with the journal
    Execution        what the handler's Context acts on: its Cause, Journal, RecordedSettings and PendingWaits
    Turn             the state and the Outputs of one turn
"""
from .bot import Bot, Kind
from .context import Context
from .errors import CallFailed, Error
from .keys import decode_key, encode_key
from .outside import Response
from .protocol import CALL_TIMER, HOUR_MS
from .tables import Table
from .waits import Call, Signal, Wait

__all__ = [
    "CALL_TIMER",
    "HOUR_MS",
    "Bot",
    "Call",
    "CallFailed",
    "Context",
    "Error",
    "Kind",
    "Response",
    "Signal",
    "Table",
    "Wait",
    "decode_key",
    "encode_key",
]
