"""Deploys desk_bot.py, and reads its invocations."""
import pathlib

from tests.system.support.processes import wait_for

PROGRAM = pathlib.Path(__file__).with_name("desk_bot.py")


def line_of(what):
    return next(
        at for at, line in enumerate(PROGRAM.read_text().split("\n"), 1) if line.endswith(f"the line of {what}")
    )


class Desk:
    """For a test that has the methods of Talking."""

    def listed(self, *filters):
        return self.order("invocation", "list", *filters)[0]["invocations"]

    def invocations(self, **filters):
        """Like `listed`, but cheap enough for polling."""
        return self.node.admin("/invocations", "list", **filters)["invocations"]

    def wait_for_state(self, actor, state):
        return wait_for(
            f"{actor} is {state}", lambda: [each for each in self.invocations(state=state) if each["actor"] == actor]
        )[0]

    def start(self, mode, key=None, state=None, who="alice"):
        self.send(who, "desk", f"{mode} {key or mode}")
        return self.wait_for_state(f"job/{key or mode}", state or mode)
