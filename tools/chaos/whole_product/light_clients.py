"""Many lightweight clients of the recorded load, in a few processes of crowd.py. Each writes to the next one."""
import json
import signal
import typing

from tests.system.client.signet_client import envelope
from tools.chaos import clients

if typing.TYPE_CHECKING:
    from .environment import Environment

PROCESSES = 4
PAUSE_S = 15  # the mean time between the messages of a client


class LightClients:
    def __init__(self, env: "Environment", load: clients.Load, count: int) -> None:
        self.env, self.load, self.count = env, load, count
        people = [envelope.Identity() for _ in range(count)]
        keys = {person.permalink.hex(): person.devices[0].public.hex() for person in people}
        members = []
        for number, person in enumerate(people):
            load.introduce(person, number)
            spec = load.spec(f"member-{number}", person, number, [people[(number + 1) % count].permalink.hex()])
            members.append(spec | {"seed": number, "patience_s": 20, "pause_s": PAUSE_S})
        self.states = [load.folder / f"crowd-{number}.state" for number in range(min(count, PROCESSES))]
        # The load ends them together with its readers.
        self.processes = [
            load.spawn(
                "reader",
                state.stem,
                "crowd",
                {"members": members[number::PROCESSES], "keys": keys, "state": str(state)},
            )
            for number, state in enumerate(self.states)
        ]

    def wait_until_all(self, what: str) -> None:
        def have_all() -> bool:
            self.load.must_live()
            return sum(json.loads(path.read_text())[what] for path in self.states if path.exists()) == self.count

        self.env.until(f"all lightweight clients have {what}", have_all, 180)

    def wait_until_attached(self) -> None:
        self.wait_until_all("attached")

    def stop_writing(self) -> None:
        for process in self.processes:
            process.send_signal(signal.SIGUSR1)
        self.wait_until_all("finished")
