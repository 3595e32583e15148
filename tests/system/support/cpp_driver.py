"""A process of tests/system/cpp_client/programs/driver: one client of the C++ library that takes commands."""
import pathlib
import subprocess


class Driver:
    def __init__(
        self, program: pathlib.Path, environment: dict[str, str], name: str, privacy: str, urls: list[str]
    ) -> None:
        self.process = subprocess.Popen(
            [program, name, privacy, *urls], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        [self.greeting] = self.answer()
        self.id = None if self.greeting[0] == "error" else self.greeting[0]

    def answer(self) -> list[list[str]]:
        """The words of each line."""
        lines = []
        while words := self.process.stdout.readline().split():
            lines.append(words)
        return lines

    def tell(self, *words: object) -> None:
        print(*words, file=self.process.stdin, flush=True)

    def ask(self, *words: object) -> list[list[str]]:
        self.tell(*words)
        return self.answer()

    def kill(self) -> None:
        if self.process.returncode is None:
            self.process.kill()
            self.process.communicate()
