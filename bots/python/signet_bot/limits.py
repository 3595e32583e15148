"""The limits of a turn, as in signet/turn.hpp. The call that would exceed one raises an error, and changes nothing."""
from __future__ import annotations

from typing import NamedTuple

from .errors import FinalError

KIB = 1024
WAITS_MAX = 100
ROW_OVERHEAD_BYTES = 96
SPLIT = "continue in another turn, after a wait or with a tell"
STORE = "split the content, or store it elsewhere and pass a reference"
SHORTEN = "choose a shorter one"


class Limit(NamedTuple):
    what: str
    most: int
    remedy: str

    def check(self, size: int) -> None:
        if size > self.most:
            raise FinalError(f"{self.what}: {size}, and {self.most} are allowed; {self.remedy}")


MESSAGES = Limit("messages sent in one turn", 256, "use c.send_to_many, or " + SPLIT)
MESSAGE_BYTES = Limit("bytes of one message", 190 * KIB, "split it, or send a file with c.reply_file")
ALL_MESSAGE_BYTES = Limit("bytes of the messages of one turn", 448 * KIB, SPLIT)
TYPE_BYTES = Limit("bytes of a message's type", 128, SHORTEN)
AUDIENCE = Limit("people to whom one turn sends", 10_000, SPLIT)
TIMERS = Limit("timers changed in one turn", 256, SPLIT)
TIMER_NAME_BYTES = Limit("bytes of a timer's name", 64, SHORTEN)
TIMER_PAYLOAD_BYTES = Limit("bytes of a timer's payload", 4 * KIB, "keep the content in the state or in a row")
MAIL = Limit("tells in one turn", 256, "use c.tell_many, or " + SPLIT)
MAIL_BYTES = Limit("bytes in one tell, call or answer", 64 * KIB, STORE)
ROWS = Limit("rows changed in one turn", 1024, SPLIT)
ROW_BYTES = Limit("bytes in one row", 64 * KIB, "split it into several rows")
MAIL_AND_ROW_BYTES = Limit("bytes of mail and changed rows in one turn", 448 * KIB, SPLIT)
KEY_BYTES = Limit("bytes of a key with the name before it", 250, SHORTEN)
READS = Limit("reads in one turn", 256, "read a range at once, or " + SPLIT)
STATE_BYTES = Limit("bytes of state", 64 * KIB, "move the parts that grow into a table")
OUTSIDE_BYTES = Limit("bytes of outside calls and their answers", 64 * KIB, "return less, or use steps (c.run)")
CALLS_TO_ONE_ACTOR = Limit("calls to one actor in a group", 1_000, "await several groups in turn")
MEMBERS_MAX = 10_000  # of c.all, which starts them over several turns
