"""A Node.js process with app.js. It hosts one app after another, because loading the client costs more than most apps."""
import collections.abc
import concurrent.futures
import itertools
import json
import pathlib
import subprocess
import threading
import typing

Json = dict[str, typing.Any]


class AppProcess:
    def __init__(self) -> None:
        # It ends with its input. A parent-death signal would end it with the workload's thread.
        self.process = subprocess.Popen(
            ["node", pathlib.Path(__file__).with_name("app.js")],
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self.on_event: collections.abc.Callable[[Json], None] = print
        self.ids = itertools.count()
        self.waiting: dict[int, concurrent.futures.Future[Json]] = {}
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        for event in map(json.loads, self.process.stdout or ()):
            if "id" in event:
                self.waiting.pop(event["id"]).set_result(event)
            else:
                self.on_event(event)

    def request(self, command: str, **options: typing.Any) -> concurrent.futures.Future[Json]:
        number, future = next(self.ids), concurrent.futures.Future[Json]()
        self.waiting[number] = future
        print(json.dumps({"id": number, "command": command, **options}), file=self.process.stdin, flush=True)
        return future

    def end(self) -> None:
        assert self.process.stdin
        self.process.stdin.close()
        self.process.wait(60)
